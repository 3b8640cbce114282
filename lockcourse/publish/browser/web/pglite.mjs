// Start PGlite, PostgreSQL in WebAssembly, with two additions that lockcourse/publish/browser/pglite needs:
// lock_timeout fires, and a statement can run with an earlier snapshot.
// Both depend on the internals of the pinned version. tests/lockcourse/publish/browser checks them.
import { PGlite } from "@electric-sql/pglite";

const SETTINGS = [
  "max_prepared_transactions=16",
  "deadlock_timeout=20d",
  "shared_buffers=16MB",
  "full_page_writes=off",
  "log_min_messages=fatal",
];
// The Python side sets lock_timeout to 1 ms. No other timer is that short.
const LOCK_TIMEOUT_MAX_MS = 2;
// The timer that flushes an idle session's statistics, PGSTAT_IDLE_INTERVAL.
const STATISTICS_INTERVAL_MS = 10_000;
// The byte offsets of fields in PostgreSQL's structs on wasm32, and the value of a constant.
const QUERY_DESC_SNAPSHOT = 12;
const SNAPSHOT_XMIN = 4;
const SNAPSHOT_XMAX = 8;
const SNAPSHOT_XCNT = 16;
const SNAPSHOT_SUBXCNT = 24;
const XACT_REPEATABLE_READ = 2;

/**
 * Start the database. `download(name)` resolves to the bytes of a file from build_pglite.py.
 *
 * The result's `exchange(messages, horizon)` sends messages of PostgreSQL's protocol and returns the
 * server's. Unless `horizon` is 0, the statement sees only the transactions with lower IDs.
 */
export async function start(download) {
  const [wasmModule, files, dataDirectory] = await Promise.all([
    download("pglite.wasm").then((bytes) => WebAssembly.compile(bytes)),
    download("pglite.data"),
    download("pgdata.tar"),
  ]);
  const database = await PGlite.create({
    pgliteWasmModule: wasmModule,
    initdbWasmModule: wasmModule, // never run; without it, PGlite would download the real one
    fsBundle: new Blob([files]),
    loadDataDir: new Blob([dataDirectory]),
    startParams: [...PGlite.defaultStartParams, ...SETTINGS.flatMap((setting) => ["-c", setting])],
    extensions: { lockTimeout },
  });
  const setHorizon = installSnapshotHook(database.Module);
  return {
    exchange(messages, horizon) {
      database.lockTimeout.expireNearTimer();
      setHorizon(horizon);
      const chunks = [];
      // Without syncToFs, this has finished when it returns.
      database.execProtocolRawStream(messages, {
        syncToFs: false,
        onRawData: (chunk) => chunks.push(chunk.slice()),
      });
      return concatenate(chunks);
    },
  };
}

// Emscripten implements timers with setTimeout, which cannot fire while a statement waits for a lock.
// PostgreSQL starts the timer only when it must wait, so let it expire on the spot.
const lockTimeout = {
  name: "lockTimeout",
  async setup(_database, options) {
    let exports;
    let pending = null;

    // PostgreSQL starts no timer for a lock if it expects an earlier one at any moment, and would
    // then wait forever. So expire that one in advance, with the clock set forward for its handler.
    function expireNearTimer() {
      if (!pending || pending.due - Date.now() > STATISTICS_INTERVAL_MS / 2) return;
      const { timer } = pending;
      const now = Date.now;
      pending = null;
      Date.now = () => now() + STATISTICS_INTERVAL_MS;
      try {
        exports._emscripten_timeout(timer, performance.now());
      } finally {
        Date.now = now;
      }
    }

    function instantiateWasm(imports, onSuccess) {
      function setitimer(timer, milliseconds) {
        if (milliseconds > LOCK_TIMEOUT_MAX_MS) {
          pending = { timer, due: Date.now() + milliseconds };
        } else if (milliseconds > 0) {
          const due = Date.now() + LOCK_TIMEOUT_MAX_MS;
          while (Date.now() < due); // the signal handler compares the clock with the deadline
          exports._emscripten_timeout(timer, performance.now());
        }
        return 0;
      }
      setitimer.sig = imports.env._setitimer_js.sig;
      imports.env._setitimer_js = setitimer;
      return options.instantiateWasm(imports, (instance, module) => {
        exports = instance.exports;
        onSuccess(instance, module);
      });
    }
    return { emscriptenOpts: { ...options, instantiateWasm }, namespaceObj: { expireNearTimer } };
  },
};

// Returns a function that sets the horizon of the next statement. The queries that a statement
// starts itself, such as foreign key checks, keep their own snapshots.
function installSnapshotHook(postgres) {
  let horizon = 0;

  function rewind(snapshot) {
    postgres.setValue(snapshot + SNAPSHOT_XMIN, horizon, "i32");
    postgres.setValue(snapshot + SNAPSHOT_XMAX, horizon, "i32");
    postgres.setValue(snapshot + SNAPSHOT_XCNT, 0, "i32");
    postgres.setValue(snapshot + SNAPSHOT_SUBXCNT, 0, "i32");
  }

  function executorStart(query, flags) {
    if (horizon) {
      rewind(postgres.getValue(query + QUERY_DESC_SNAPSHOT, "i32"));
      if (postgres.getValue(postgres._XactIsoLevel, "i32") >= XACT_REPEATABLE_READ) {
        rewind(postgres._GetTransactionSnapshot());
      }
      horizon = 0;
    }
    postgres._standard_ExecutorStart(query, flags);
  }

  const hook = postgres.addFunction(executorStart, "vii");
  postgres.setValue(postgres._ExecutorStart_hook, hook, "i32");
  return (transactionId) => {
    horizon = transactionId;
  };
}

function concatenate(chunks) {
  const whole = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    whole.set(chunk, offset);
    offset += chunk.length;
  }
  return whole;
}
