// collected: stands in for vitest where tests are run thousands of times: they are kept in a list, and nothing else is done.
export * from 'vitest';

/** `id`: its titles, from the outermost on, and its number: titles may repeat. */
export const TESTS = [];
/** Where the file is that is loaded now: titles, and what goes before each test. */
let within = { titles: [], before: [] };

export function describe(title, body) {
  const outer = within;
  within = { titles: [...outer.titles, title], before: [...outer.before] };
  body();
  within = outer;
}

const cleanups = [];
export const onTestFinished = (cleanup) => void cleanups.push(cleanup);

export function it(title, ...optionsAndBody) {
  const body = optionsAndBody.find((argument) => typeof argument === 'function');
  const { titles, before } = within;
  const id = `${TESTS.length} ${[...titles, title].join(' > ')}`;
  TESTS.push({
    id,
    async run() {
      try {
        for (const prepare of before) await prepare();
        await body();
      } finally {
        while (cleanups.length > 0) await cleanups.pop()();
      }
    },
  });
}

export const beforeEach = (body) => void within.before.push(body);
/** Done once, before any mutant is on. */
export const FIRST = [];
export const beforeAll = (body) => void FIRST.push(body);

const each = (one) => (rows) => (title, body) => {
  for (const row of rows) {
    const values = Array.isArray(row) ? row : [row];
    one(title.replace('%s', values[0]), () => body(...values));
  }
};
describe.each = each(describe);
it.each = each(it);
