// Selects the tests of each round. The second round runs only against the mutants that survive the first.

/** The tests of the planner and the model, and those of a whole reconciliation. */
const RELEVANT = /^test\/(controller\/plan\/.*|controller\/[^/]*|model\/[^/]*)\.test\.ts$/;
/** Properties and whole cluster lifecycles take seconds each, and longer if a mutant prevents convergence. */
const LIVES = /\.property\.test\.ts$|^test\/controller\/(?!holds)[^/]*$|\/(held-changes|forecast-impact)\.test\.ts$/;
/** These compare files, use git or the CLI, import JSX, or step through a clock minute by minute. */
const NEITHER = /^test\/(model\/(commands|maintenance|problems|status-schema)|controller\/source-guards.*)\.test\.ts$/;

/** The first round leaves slower tests to the second, because each surviving mutant runs every test that covers it. */
export const MAX_TEST_MS = { examples: 100, lives: Number.POSITIVE_INFINITY };

/** @param file relative to the repository's root */
export const isInRound = (file, round) =>
  RELEVANT.test(file) && !NEITHER.test(file) && (round === 'lives' || !LIVES.test(file));
