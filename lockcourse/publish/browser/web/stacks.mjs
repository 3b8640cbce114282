// The JavaScript half of adapters/greenlet.py. With JSPI, each call into Python has its own stack.

export function createStacks() {
  const parked = new Map();
  let entryPoint;
  return {
    setEntryPoint(callable) {
      entryPoint = callable;
    },
    /** Starts a new stack as soon as the current one is suspended. */
    start() {
      queueMicrotask(() => entryPoint.callPromising());
    },
    /** Returns the promise that a stack waits for until it is resumed. */
    park(id) {
      return new Promise((resolve) => parked.set(id, resolve));
    },
    resume(id) {
      parked.get(id)();
      parked.delete(id);
    },
  };
}
