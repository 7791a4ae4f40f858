/**
 * Runs suites in parallel, longest first, within the capacity of the cores. A suite that exceeds that capacity runs alone.
 * Each suite has `seconds` and `cpuSeconds`, and does not start before its promise `prepared`, if it has one.
 * `run` resolves when the suite ends, and never rejects.
 */
export async function runQueue(suites, cores, run) {
  const waiting = [...suites].sort((a, b) => b.seconds - a.seconds);
  const running = new Map();
  const preparing = new Map();
  for (const suite of suites)
    if (suite.prepared)
      preparing.set(
        suite,
        suite.prepared.then(() => preparing.delete(suite)),
      );
  // Suites that are already prepared keep their place in the order.
  if (preparing.size > 0) await new Promise(setImmediate);
  while (waiting.length + running.size > 0) {
    const load = [...running.keys()].reduce((sum, suite) => sum + loadOf(suite), 0);
    const next = waiting.findIndex(
      (suite) => !preparing.has(suite) && (running.size === 0 || load + loadOf(suite) <= cores),
    );
    if (next < 0) {
      await Promise.race([...running.values(), ...preparing.values()]);
      continue;
    }
    const [suite] = waiting.splice(next, 1);
    running.set(
      suite,
      run(suite).then(() => running.delete(suite)),
    );
  }
}

/** Waiting engines, controllers and tests poll. More parallel suites would add polling without finishing sooner. */
const LEAST_LOAD = 0.6;

/** How many cores a suite keeps busy. */
const loadOf = ({ seconds, cpuSeconds }) => Math.max(LEAST_LOAD, cpuSeconds / seconds);
