import { describeDuration } from '../../model/cluster-spec/duration.ts';
import type { DataResult } from '../../model/data/data-work.ts';
import type { RecordedWork } from '../../model/data/recorded-work.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import type { Step } from '../../model/step.ts';
import type { LiveSituation, Situation } from './situation.ts';

/**
 * "Work" is one phase of a backup, restore or move. The record names it, and it runs in a helper container on one node.
 * This file reads its result, and plans the steps that start and remove that container.
 */

/** Work whose container is still missing after this long has failed. */
const MISSING_MS = 10 * 60_000;
/** Shorter when the swarm reports the node down: an operator may be waiting to restore on another node. */
const NODE_DOWN_MS = 60_000;
/** A dump can wait for a lock forever, and blocks all other work meanwhile. */
const MAX_ROUTINE_MS = 86_400_000;
/** Longer than a reboot, or a restart of an engine or of sshd. */
export const MAX_UNOBSERVED_MS = 10 * 60_000;
/** Work that changes no live data. */
const ROUTINE: readonly string[] = ['backup', 'prove', 'forget', 'discard'];

/**
 * The result of the work, or a failure if the repository is unusable, the node is gone, the container has been missing
 * for too long, or `ROUTINE` work has run for a day. Null while the work is running, may yet start, or cannot be
 * observed on a node that is still Ready. `unobservedSince` limits that last wait.
 */
export function workResultOf(work: RecordedWork, situation: LiveSituation): DataResult | null {
  const { helper, repositoryError } = situation.data ?? { helper: { ok: true, value: null }, repositoryError: null };
  if (repositoryError !== null) return { problem: repositoryError };
  const node = situation.nodes.find(({ machine }) => machine.id === work.machine);
  if (!node) return { problem: `${work.machine} no longer exists`, isCut: true };
  const container = helper.ok && helper.value?.id === work.id ? helper.value : null;
  if (container?.result) return container.result;
  if (ROUTINE.includes(work.act.kind) && situation.now - work.at > MAX_ROUTINE_MS)
    return { problem: 'the work did not finish within a day' };
  if (container) return null;
  const state = node.member?.state;
  // The container may be running on a node that only the controller cannot reach. `workErrorOf` reports that.
  if (!helper.ok && state === 'ready') {
    if (situation.now - (work.unobservedSince ?? situation.now) < MAX_UNOBSERVED_MS) return null;
    return { problem: describeUnobserved(work, helper.problem), isCut: true, isUnobserved: true };
  }
  if (situation.now - work.at <= (!helper.ok && state === 'down' ? NODE_DOWN_MS : MISSING_MS)) return null;
  const problem = helper.ok ? `the data container on ${work.machine} disappeared` : describeProblem(helper.problem);
  return { problem, isCut: true };
}

export const describeUnobserved = ({ machine }: RecordedWork, problem: Problem): string =>
  `skep could not observe the work on ${machine} for ${describeDuration(MAX_UNOBSERVED_MS)}: ${describeProblem(problem)}`;

/** The work or its move with the result of this reconciliation's attempt to observe it. The same object if nothing changes. */
export function withUnobservedSince<T extends { readonly unobservedSince?: number }>(
  observed: T,
  { data, now }: Situation,
): T {
  const { unobservedSince, ...rest } = observed;
  if (!data || data.helper.ok === (unobservedSince === undefined)) return observed;
  return data.helper.ok ? (rest as T) : { ...observed, unobservedSince: now };
}

/** The error that the work is retrying, or that prevents skep from observing it. Null if there is none. */
export function workErrorOf({ id }: RecordedWork, { data }: Situation): string | null {
  if (data && !data.helper.ok) return describeProblem(data.helper.problem);
  const helper = data?.helper.ok ? data.helper.value : null;
  return helper?.id === id && helper.result === null ? (helper.lastError ?? null) : null;
}

/** The step that starts the work's container. Empty if the container exists already, or cannot be observed. */
export function startWorkSteps(
  { id, service, act, machine }: RecordedWork,
  { data }: Situation,
  why = 'it is due',
): readonly Step[] {
  if (!data?.helper.ok || data.helper.value?.id === id) return [];
  return [{ kind: 'begin-data-work', machine, work: { id, service, act }, why }];
}

/** The step that removes the work's container. An unreachable machine keeps the container until the next work there. */
export const cleanupWorkSteps = ({ machine }: Pick<RecordedWork, 'machine'>, { nodes }: Situation): readonly Step[] =>
  nodes.some((node) => node.machine.id === machine && node.machine.engine !== null)
    ? [{ kind: 'end-data-work', machine, why: 'its work has ended' }]
    : [];
