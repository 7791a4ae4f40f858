import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { type About, countersOf } from '../about.ts';
import { EDITS } from './edits.ts';
import { EXCEPTIONS } from './exceptions.ts';

const happens = (prefix: string, least: number): About[string] => ({
  least,
  isIn: ({ trace }: ScenarioResult) =>
    trace.entries.some((entry) => entry.kind === 'act' && entry.what.startsWith(prefix)),
});

const ABOUT: About = {
  'a harmless commit is checked': happens('commit, harmless', 900),
  'a harmless commit is asked about an unused volume': happens('a harmless commit is asked', 0),
  'a hold is confirmed': happens('skep confirm: ', 100),
  'an upgrade is confirmed': happens('skep confirm the upgrade', 5),
  "a hold's advice is followed": happens('the files follow', 0),
  'the files are reverted': happens('the files are reverted', 100),
  'a stack is rolled back': happens('skep rollback', 100),
  'a service is restored': happens('skep restore', 20),
  'a worker is cut off': happens('partition of', 50),
  'a service is moved': happens('skep move', 20),
  ...Object.fromEntries(
    Object.entries(EXCEPTIONS).map(([name, { what }]) => [`exception: ${what}`, happens(`exception ${name}`, 0)]),
  ),
  ...Object.fromEntries(Object.keys(EDITS).map((name) => [`edit ${name}`, happens(`edit ${name}:`, 2)])),
};

export const { noCounts, addRan, addCounts, tellCounts, shortfalls } = countersOf(ABOUT, 'of edits to Compose files');
