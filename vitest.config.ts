import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestProjectInlineConfiguration as Project } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// Controllers of tests run side by side, and there is one port 7537.
process.env.SKEP_WEB ??= 'off';
// Archives that are packed faster are as good for tests.
process.env.GZIP ??= '-1';

const SLOW = 'test/**/*.{slow,property}.test.ts';
const SEEDED = { setupFiles: 'test/env/seed.ts' };
const AWS = { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' };
/** What starts programs waits for them, and on a busy machine for long. Only what hangs gets to these limits: a test sets no shorter one. */
const PATIENT = { testTimeout: 900_000, hookTimeout: 600_000, expect: { poll: { timeout: 180_000 } } };
const REAL = { pool: 'forks', maxWorkers: 1, env: AWS, ...PATIENT } as const;

const ROOT = fileURLToPath(new URL('.', import.meta.url));
const MEASURED: Readonly<Record<string, { readonly seconds: number }>> = JSON.parse(
  readFileSync(`${ROOT}test/env/suites.json`, 'utf8'),
);

/** The longest file first. A fresh clone knows no times, and vitest would begin with the largest: those that only start programs are small. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ moduleId }: TestSpecification): number => MEASURED[moduleId.slice(ROOT.length)]?.seconds ?? 0;
    const sorted = await super.sort(files);
    return [...new Set(sorted.map(({ project }) => project))].flatMap((project) =>
      sorted.filter((file) => file.project === project).sort((a, b) => secondsOf(b) - secondsOf(a)),
    );
  }
}

/** Where a command names several. vitest refuses to run projects together that differ in their number of workers. */
const oneAfterTheOther = (projects: readonly Project[]): Project[] =>
  projects.map(({ test }, groupOrder) => ({ test: { ...test, sequence: { groupOrder } } }));

/** The folder or the name of a file says what kind of test it is, and so its project. `test/env/run-tests.mjs` says which run when. */
export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: oneAfterTheOther([
      // In this process, in milliseconds.
      {
        test: {
          name: 'unit',
          ...SEEDED,
          pool: 'forks',
          // vitest's own defaults leave a core idle and load every module anew for each file: a third of the time.
          maxWorkers: '100%',
          isolate: false,
          include: ['test/**/*.test.ts'],
          exclude: ['test/{process,package,browser,stores,real,long}/**', SLOW],
          env: AWS,
          // On an idle machine none takes a hundredth of it. A busy one is no reason to fail, so only these limits count: a test sets none of its own.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: { poll: { timeout: 100_000 } },
        },
      },
      // What only computes, for seconds or minutes: whole lives in virtual time, searches.
      {
        test: {
          name: 'slow',
          ...SEEDED,
          pool: 'forks',
          maxWorkers: '100%',
          isolate: false,
          include: [SLOW],
          // It runs beside engines with the lowest weight there is: for minutes it may get no CPU time at all.
          testTimeout: 3_600_000,
          hookTimeout: 3_600_000,
          expect: { poll: { timeout: 1_000_000 } },
        },
      },
      // The built program, without an engine. These measure time.
      {
        test: {
          name: 'process',
          pool: 'forks',
          maxWorkers: 2,
          include: ['test/process/**/*.test.ts'],
          exclude: [SLOW],
          ...PATIENT,
        },
      },
      // The package, as npm installs it.
      { test: { name: 'package', pool: 'forks', include: ['test/package/**/*.test.ts'], ...PATIENT } },
      // The web page in a browser, and its API with drawn requests.
      {
        test: {
          name: 'browser',
          pool: 'forks',
          maxWorkers: 1,
          include: ['test/browser/**/*.test.ts'],
          ...PATIENT,
        },
      },
      // On stand-ins for AWS.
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
          ...PATIENT,
        },
      },
      // On real Docker engines. `long` has more of them than CI has time for.
      { test: { ...REAL, name: 'real', include: ['test/real/**/*.test.ts'] } },
      { test: { ...REAL, name: 'long', include: ['test/long/**/*.test.ts'] } },
    ]),
  },
});
