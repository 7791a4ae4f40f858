import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestProjectInlineConfiguration as Project } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// Test controllers run in parallel, so none may bind the web UI's default port.
process.env.SKEP_WEB ??= 'off';
// Tests do not need well-compressed archives.
process.env.GZIP ??= '-1';

const SLOW = 'test/**/*.{slow,property}.test.ts';
const SEEDED = { setupFiles: 'test/env/seed.ts' };
const AWS = { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' };
/** Timeouts for tests that start programs. Only a hang reaches them, even on a busy machine. Tests set no shorter ones. */
const LONG_TIMEOUTS = { testTimeout: 900_000, hookTimeout: 600_000, expect: { poll: { timeout: 180_000 } } };
const IN_PROCESS = {
  ...SEEDED,
  pool: 'forks',
  // vitest's defaults leave a core idle and reload every module for each file, which costs a third of the run time.
  maxWorkers: '100%',
  isolate: false,
  env: AWS,
  // These timeouts are generous so that a busy machine causes no failure. Tests set none of their own.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 100_000 } },
} as const;
const REAL = { pool: 'forks', maxWorkers: 1, env: AWS, ...LONG_TIMEOUTS } as const;

const ROOT = fileURLToPath(new URL('.', import.meta.url));
const HEAVY = readFileSync(`${ROOT}test/env/heavy-files.txt`, 'utf8').trim().split('\n');
const SECONDS: Readonly<Record<string, number>> = JSON.parse(
  readFileSync(`${ROOT}test/env/slowest-files.json`, 'utf8'),
);

/** Runs the slowest files first. A fresh clone has no timing cache, so vitest would sort by size, although slow files are often small. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ moduleId }: TestSpecification): number => SECONDS[moduleId.slice(ROOT.length)] ?? 0;
    const sorted = await super.sort(files);
    return [...new Set(sorted.map(({ project }) => project))].flatMap((project) =>
      sorted.filter((file) => file.project === project).sort((a, b) => secondsOf(b) - secondsOf(a)),
    );
  }
}

const TYPESCRIPT = new URL('test/env/typescript.mjs', import.meta.url).href;
/** Node loads the tests itself, so `vi.mock` and spies on a module's exports are not available. Watch mode needs Vite's graph of imports. */
const NATIVE_MODULES = process.argv.includes('run') && {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // A simulation makes many short-lived objects, and a larger young generation collects them less often.
  execArgv: [`--import=${TYPESCRIPT}`, '--max-semi-space-size=64'],
};
// A `globalSetup` runs in this process.
if (NATIVE_MODULES) await import(TYPESCRIPT);

/** Runs the selected projects sequentially, because vitest refuses to mix projects with different worker counts. */
const sequentially = (projects: readonly Project[]): Project[] =>
  projects.map(({ test }, groupOrder) => ({ test: { ...NATIVE_MODULES, ...test, sequence: { groupOrder } } }));

/** A test's directory or file name determines its project. `test/env/run-tests.mjs` selects the projects to run. */
export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: sequentially([
      // Fast in-process tests.
      {
        test: {
          ...IN_PROCESS,
          name: 'unit',
          include: ['test/**/*.test.ts'],
          exclude: ['test/{process,package,browser,stores,real,long}/**', SLOW, ...HEAVY],
        },
      },
      // In-process tests that are too long for `npm test`. Many start programs or use sockets, so they cannot run at the priority of `slow`.
      { test: { ...IN_PROCESS, name: 'heavy', include: HEAVY } },
      // CPU-bound tests that take seconds or minutes: cluster lifecycles in virtual time, and fault searches.
      {
        test: {
          name: 'slow',
          ...SEEDED,
          pool: 'forks',
          maxWorkers: '100%',
          isolate: false,
          include: [SLOW],
          // This project runs at the lowest priority next to real engines, and may get no CPU time for minutes.
          testTimeout: 3_600_000,
          hookTimeout: 3_600_000,
          expect: { poll: { timeout: 1_000_000 } },
        },
      },
      // The built program, without an engine. These tests depend on timing.
      {
        test: {
          name: 'process',
          pool: 'forks',
          maxWorkers: 2,
          include: ['test/process/**/*.test.ts'],
          exclude: [SLOW],
          ...LONG_TIMEOUTS,
        },
      },
      // The package, as npm installs it.
      { test: { name: 'package', pool: 'forks', include: ['test/package/**/*.test.ts'], ...LONG_TIMEOUTS } },
      // The web UI in a browser, and its API with generated requests.
      {
        test: {
          name: 'browser',
          pool: 'forks',
          maxWorkers: 1,
          include: ['test/browser/**/*.test.ts'],
          ...LONG_TIMEOUTS,
        },
      },
      // The AWS provider against emulators.
      {
        test: {
          name: 'stores',
          ...SEEDED,
          pool: 'forks',
          maxWorkers: 1,
          isolate: false,
          include: ['test/stores/**/*.test.ts'],
          globalSetup: 'test/stores/both-stores.ts',
          env: AWS,
          ...LONG_TIMEOUTS,
        },
      },
      // Real Docker engines. `long` has the suites that CI has no time for.
      { test: { ...REAL, name: 'real', include: ['test/real/**/*.test.ts'] } },
      { test: { ...REAL, ...SEEDED, name: 'long', include: ['test/long/**/*.test.ts'] } },
      // Measurements that use the tests' support. Only `npm run bench` runs them.
      { test: { ...REAL, name: 'bench', include: ['bench/*.test.ts'] } },
    ]),
  },
});
