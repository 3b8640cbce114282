// The limits on records and links, as in saved.py. Each check throws an error whose message is meant for the user.
import { data } from "./data.js";

export function checkSize(bytes) {
  if (bytes > data.limits.bytes) throw new Error(`It exceeds the limit of ${data.limits.bytes / 1e6} MB`);
}

export function checkCount(items, kind) {
  if (items.length > data.limits[kind]) throw new Error(`It has more than ${data.limits[kind]} ${kind}`);
}

export function checkDepth(value) {
  const containers = (values) => values.filter((one) => Object(one) === one);
  let level = containers([value]);
  for (let depth = 0; level.length; depth++) {
    if (depth === data.limits.depth) throw new Error(`It is nested more than ${depth} levels deep`);
    level = containers(level.flatMap(Object.values));
  }
}
