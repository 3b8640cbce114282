// A timer signal for Python. No JavaScript timer fires while Python runs, but Python keeps polling
// its interrupt buffer, so a getter there can look at the clock. It needs no SharedArrayBuffer.

const POLLS_PER_CLOCK_READ = 200;

export function createTicker(pyodide) {
  return function tickEvery(seconds, signal) {
    let polls = 0;
    let nextTick = 0;
    pyodide.setInterruptBuffer({
      get 0() {
        polls = (polls + 1) % POLLS_PER_CLOCK_READ;
        if (polls || performance.now() < nextTick) return 0;
        nextTick = performance.now() + 1000 * seconds;
        return signal;
      },
      set 0(_) {},
    });
  };
}
