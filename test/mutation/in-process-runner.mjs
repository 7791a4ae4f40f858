// in-process-runner: a test runner for Stryker that loads the tests of a round once and runs them all in its own process: most
// mutants take a fraction of a second, where starting vitest anew for each takes seconds.
import { readdirSync } from 'node:fs';
import { register } from 'node:module';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { isInRound, MAX_TEST_MS } from './rounds.mjs';

/** What src/ remembers of a world under one mutant says nothing under the next. */
let round = 0;
globalThis.Forgetful = class {
  #of = round;
  #map = new WeakMap();
  #fresh() {
    if (this.#of !== round) this.#map = new WeakMap();
    this.#of = round;
    return this.#map;
  }
  get = (key) => this.#fresh().get(key);
  has = (key) => this.#fresh().has(key);
  set(key, value) {
    this.#fresh().set(key, value);
    return this;
  }
};

/** Stryker's instrumented code asks here which mutant is on, and notes here which code was run. */
globalThis.__stryker__ ??= {};
const stryker = globalThis.__stryker__;

async function loadTests() {
  // vitest's expect asks for these.
  globalThis.__vitest_worker__ = { environment: { name: 'node' }, config: { expect: {} } };
  register('./collect-hooks.mjs', import.meta.url);
  const files = readdirSync('test', { recursive: true }).map((file) => path.join('test', file));
  const isAsked = (file) => isInRound(file, process.env.SKEP_TEST_MUTATION_ROUND);
  for (const file of files.filter(isAsked).sort()) await import(pathToFileURL(path.resolve(file)).href);
  const { FIRST, TESTS } = await import('./collected.mjs');
  for (const prepare of FIRST) await prepare();
  return [...TESTS];
}

process.on('unhandledRejection', () => {
  // Of a test that a mutant ended early, and that nobody waits for any more.
});

class InProcessRunner {
  #tests = [];

  capabilities = () => ({ reloadEnvironment: false });

  async init() {
    process.env.NODE_ENV = 'test';
    this.#tests = await loadTests();
  }

  async dryRun() {
    const tests = [];
    for (const test of this.#tests) {
      stryker.currentTestId = test.id;
      const began = performance.now();
      const failure = await failureOf(test);
      const result = { id: test.id, name: test.id, timeSpentMs: performance.now() - began };
      if (failure === null && result.timeSpentMs > MAX_TEST_MS[process.env.SKEP_TEST_MUTATION_ROUND]) {
        delete stryker.mutantCoverage?.perTest[test.id];
        continue;
      }
      // Stryker's numbers: 0 succeeded, 1 failed.
      tests.push(failure === null ? { ...result, status: 0 } : { ...result, status: 1, failureMessage: failure });
    }
    stryker.currentTestId = undefined;
    // The quickest first: most mutants are noticed before the slow ones are asked.
    const took = new Map(tests.map((t) => [t.id, t.timeSpentMs]));
    this.#tests = this.#tests.filter(({ id }) => took.has(id)).sort((a, b) => took.get(a.id) - took.get(b.id));
    return { status: 'complete', tests, mutantCoverage: onlyInTests(stryker.mutantCoverage) };
  }

  async mutantRun({ activeMutant, testFilter, hitLimit }) {
    round += 1;
    Object.assign(stryker, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    const asked = new Set(testFilter);
    let nrOfTests = 0;
    for (const test of this.#tests.filter(({ id }) => testFilter === undefined || asked.has(id))) {
      nrOfTests += 1;
      const failure = await failureOf(test);
      if (hitLimit !== undefined && stryker.hitCount > hitLimit)
        return { status: 'timeout', reason: 'it ran without end' };
      if (failure === null) continue;
      // Who noticed one often notices the next.
      this.#tests = [test, ...this.#tests.filter((t) => t !== test)];
      return { status: 'killed', killedBy: [test.id], failureMessage: failure, nrOfTests };
    }
    return { status: 'survived', nrOfTests };
  }
}

/** What is run by tests and was run while they were loaded as well is changed for the tests alone: a new process for each took minutes. */
function onlyInTests({ perTest, static: whileLoading }) {
  const tested = new Set(Object.values(perTest).flatMap((hits) => Object.keys(hits)));
  return { perTest, static: Object.fromEntries(Object.entries(whileLoading).filter(([id]) => !tested.has(id))) };
}

async function failureOf({ run }) {
  try {
    await run();
    return null;
  } catch (error) {
    return String(error);
  }
}

export const strykerPlugins = [{ kind: 'TestRunner', name: 'in-process', injectableClass: InProcessRunner }];
