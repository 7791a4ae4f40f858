import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import type { Counts as AllCounts } from '../counters.ts';
import { addCounts as addAll, addRan as addOne, noCounts as none } from '../counters.ts';

/** What the operator met in many schedules, as plain numbers that can be added up and sent between processes. */
export interface Counts {
  all: AllCounts;
  schedules: number;
  broken: AllCounts['broken'];
  /** How often each command was typed, or each button pressed. */
  followed: Record<string, number>;
  /** The schedules that left machines which an operator had wrongly declared deleted. */
  exceptions: number;
}

export const noCounts = (): Counts => ({ all: none(), schedules: 0, broken: [], followed: {}, exceptions: 0 });

export function addRan(counts: Counts, ran: ScenarioResult): void {
  const all = none();
  addOne(all, ran);
  const followed: Record<string, number> = {};
  for (const entry of ran.trace.entries) {
    if (entry.kind !== 'followed') continue;
    const what = `${kindOf(entry.command)}${entry.refusal === null ? '' : ' (refused)'}`;
    followed[what] = (followed[what] ?? 0) + 1;
  }
  const isException = ran.trace.entries.some((entry) => entry.kind === 'act' && entry.what.startsWith('exception'));
  addCounts(counts, { all, schedules: 1, broken: all.broken, followed, exceptions: Number(isException) });
}

/** The command without its names. */
function kindOf(command: string): string {
  const button = /\/do\/([\w-]+)/.exec(command);
  if (button) return `the button ${button[1]}`;
  const [, inSwarm] = /^skep docker \S+ -- (\S+ \S+)/.exec(command) ?? [];
  if (inSwarm) return `skep docker -- ${inSwarm}`;
  const options = [...command.matchAll(/ (--[a-z-]+)/g)].map(([, option]) => option);
  return [
    command
      .split(' ')
      .slice(0, command.startsWith('skep ') ? 2 : 3)
      .join(' '),
    ...options,
  ].join(' ');
}

export function addCounts(sum: Counts, more: Counts): void {
  addAll(sum.all, more.all);
  for (const [name, n] of Object.entries(more.followed)) sum.followed[name] = (sum.followed[name] ?? 0) + n;
  sum.exceptions += more.exceptions;
  sum.schedules += more.schedules;
  sum.broken.push(...more.broken);
}

/** The counts in words, for people. */
export function tellCounts({ all, schedules, broken, followed, exceptions }: Counts): string {
  return [
    `${schedules} schedules in which somebody does what skep says, ${broken.length} with an invariant broken`,
    `${all.ready} of ${all.eligible} that were to reach Ready did`,
    `exception: ${exceptions} left machines that skep had reported as unlisted, and that the operator declared deleted`,
    'What the operator did, and how often:',
    ...Object.entries(followed)
      .sort(([, a], [, b]) => b - a)
      .map(([what, n]) => `${String(n).padStart(9)}  ${what}`),
    ...broken.slice(0, 50).map(({ seed, invariant, why }) => `✗ seed ${seed}: ${invariant}: ${why}`),
  ].join('\n');
}
