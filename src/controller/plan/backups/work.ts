import type { NotedWork } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { Step } from '../../../model/step.ts';
import type { LiveSituation, Situation } from '../situation.ts';

/** Work on data that the record names: how it stands, and the steps that begin and end it. */

/** A container that is not there after this long, or does not answer, has not done its work. */
const GONE_MS = 10 * 60_000;
/** The swarm misses its node, too. Somebody may want a restore on another one, and one work at a time is done. */
const LOST_MS = 60_000;

/** A dump may wait for a lock for ever, and one work at a time is done. Of files restic keeps what it has copied. Our choice. */
const LONGEST_MS = 86_400_000;
/** What nobody waits for, and what changes no service's data. */
const ROUTINE: readonly string[] = ['backup', 'prove', 'forget'];

/** Null: it goes on, or is still to begin. */
export function resultOf(work: NotedWork, at: LiveSituation): DataResult | null {
  const { helper, trouble } = at.data ?? { helper: { ok: true, value: null }, trouble: null };
  if (trouble !== null) return { problem: trouble };
  const node = at.nodes.find(({ machine }) => machine.id === work.machine);
  if (!node) return { problem: `${work.machine} is gone`, isCut: true };
  const own = helper.ok && helper.value?.id === work.id ? helper.value : null;
  if (own?.result) return own.result;
  if (ROUTINE.includes(work.act.kind) && at.now - work.at > LONGEST_MS)
    return { problem: 'it did not end within a day' };
  if (own) return null;
  const state = node.member?.state;
  const isLost = !helper.ok && state === 'down';
  if (!helper.ok && state === 'ready') return null;
  if (at.now - work.at <= (isLost ? LOST_MS : GONE_MS)) return null;
  const problem = helper.ok ? `its container on ${work.machine} is gone` : describeProblem(helper.problem);
  return { problem, isCut: true };
}

/** What the work meets and tries again at this moment, for people. Null: nothing. */
export function troubleOf({ id }: NotedWork, { data }: Situation): string | null {
  const helper = data?.helper.ok ? data.helper.value : null;
  return helper?.id === id && helper.result === null ? (helper.trouble ?? null) : null;
}

export function beginOf(work: NotedWork, { data }: Situation): readonly Step[] {
  if (!data?.helper.ok || data.helper.value?.id === work.id) return [];
  const { machine, at: _, isAsked: __, isOver: ___, still: ____, ...rest } = work;
  return [{ kind: 'begin-data-work', machine, work: rest, why: 'its time has come' }];
}

/** A machine that does not answer keeps the container until the next work there. */
export const endOf = ({ machine }: NotedWork, { nodes }: Situation): readonly Step[] =>
  nodes.some((node) => node.machine.id === machine && node.machine.engine !== null)
    ? [{ kind: 'end-data-work', machine, why: 'it has ended' }]
    : [];
