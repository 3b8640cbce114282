// A port of migration/numbers.py.
import { data } from "./data.js";

const MARGINS = ["pause_ms", "final_write_p99_ms", "redis_p999_ms"];
const workBound = (given) => given.hard_cap_ms ?? Math.max(given.work_max_ms ?? 0, 2 * (given.work_p99_ms ?? 0));

export function ttlMs(given) {
  if (!workBound(given)) return null;
  const total = MARGINS.reduce((sum, key) => sum + (given[key] ?? 0), workBound(given));
  return Math.ceil((total / (1 - data.numbers.CLOCK_DRIFT)).toFixed(6));
}

function meanMs({ work_mean_ms: mean, work_p50_ms: median, work_p99_ms: p99 }) {
  if (mean || !median) return mean;
  if (!p99) return median / Math.LN2;
  const sigma = Math.log(p99 / median) / data.numbers.Z99;
  return median * Math.exp(Math.min(sigma ** 2 / 2, 600));
}

export function classes(given) {
  const found = {};
  if (workBound(given)) {
    const tooLong = ttlMs(given) > (given.recover_ms ?? (given.dur === "long" ? 0 : Infinity));
    found.dur = workBound(given) <= data.numbers.SHORT_MS ? "short" : tooLong ? "long" : "bounded";
  }
  if (meanMs(given) && "arrivals_per_s" in given) {
    found.cont = (given.arrivals_per_s * meanMs(given)) / 1000 >= data.numbers.HIGH_LOAD ? "high" : "low";
  }
  return found;
}
