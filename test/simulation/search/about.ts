import type { ScenarioResult } from '../../../src/simulation/run-schedule.ts';
import { type Counts as AllCounts, addCounts as addAll, addRan as addOne, noCounts as none } from './counters.ts';

/** The events that a search is about, and in how many of a thousand schedules each must happen. */
export type About = Readonly<
  Record<string, { readonly least: number; readonly isIn: (ran: ScenarioResult) => boolean }>
>;

/** What happened in many schedules, as plain numbers that can be added up and sent between processes. */
interface Counts {
  all: AllCounts;
  schedules: number;
  broken: AllCounts['broken'];
  about: Record<string, number>;
}

/** With fewer schedules than this, the counts depend on luck. */
const FROM = 200;

/** @param where for people, e.g. `on servers that people have` */
export function countersOf(about: About, where: string) {
  function noCounts(): Counts {
    const all = none();
    return { all, schedules: 0, broken: [], about: Object.fromEntries(Object.keys(about).map((name) => [name, 0])) };
  }

  function addCounts(sum: Counts, more: Counts): void {
    addAll(sum.all, more.all);
    for (const [name, n] of Object.entries(more.about)) sum.about[name] = (sum.about[name] ?? 0) + n;
    sum.schedules += more.schedules;
    sum.broken.push(...more.broken);
  }

  /**
   * The events that happened too rarely, for people. Empty: all happened often enough, or the search was too short to
   * tell.
   */
  function shortfalls({ schedules, about: met }: Counts): readonly string[] {
    if (schedules < FROM) return [];
    return Object.entries(about).flatMap(([name, { least }]) => {
      const needed = Math.floor((least * schedules) / 1_000 / 2);
      return (met[name] ?? 0) < needed ? [`${name}: ${met[name]}, at least ${needed} needed`] : [];
    });
  }

  return {
    noCounts,
    addCounts,
    shortfalls,
    addRan(counts: Counts, ran: ScenarioResult): void {
      const all = none();
      addOne(all, ran);
      const met = Object.entries(about).map(([name, { isIn }]) => [name, isIn(ran) ? 1 : 0]);
      addCounts(counts, { all, schedules: 1, broken: all.broken, about: Object.fromEntries(met) });
    },
    /** In words, for people. */
    tellCounts(counts: Counts): string {
      const { all, schedules, broken, about: met } = counts;
      const row = ([name, n]: readonly [string, number]): string => `${String(n).padStart(9)}  ${name}`;
      return [
        `${schedules} schedules ${where}, ${broken.length} with an invariant broken`,
        `${all.ready} of ${all.eligible} that were to reach Ready did`,
        'Schedules in which',
        ...Object.entries(met).map(row),
        'Guards, by schedules in which they refused a step:',
        ...Object.entries(all.guards)
          .filter(([, n]) => n > 0)
          .sort(([, a], [, b]) => b - a)
          .map(row),
        ...shortfalls(counts).map((what) => `✗ too rarely met: ${what}`),
        ...broken.slice(0, 50).map(({ seed, invariant, why }) => `✗ seed ${seed}: ${invariant}: ${why}`),
      ].join('\n');
    },
  };
}
