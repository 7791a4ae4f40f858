import type { Counts } from './counters.ts';

/** With fewer schedules than this, the counts depend on luck. */
const FROM = 200;
/** What skep says in worlds like these, and what the operator therefore has to do now and then. */
const ABOUT = [
  'skep resume',
  'skep pause',
  'skep retry --stack',
  'skep move',
  'skep restore',
  'skep restore --lost-node',
  'skep deploy --name',
  'the button resume',
  'the button pause',
];

/** What the operator never did, for people. Empty: nothing, or the search was too short to tell. */
export const shortfalls = ({ schedules, followed }: Counts): readonly string[] =>
  schedules < FROM ? [] : ABOUT.filter((what) => !followed[what]).map((what) => `${what}: never`);
