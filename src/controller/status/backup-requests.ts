import { SKEP } from '../../model/commands.ts';
import type { RequestRef } from '../../model/data/operation.ts';
import { pendingRequests } from '../../model/data/requests.ts';
import { isoTime } from '../../model/iso-time.ts';
import { describeProblem } from '../../model/problem.ts';
import { returnPrerequisite } from '../../model/problems/recovery-steps.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describePhase } from '../plan/backups/outcome.ts';
import { isMoveInProgress } from '../plan/moves/moves.ts';
import type { StatusInput } from './status-input.ts';

type Request = NonNullable<ClusterStatus['backupRequests']>[number];

/** The requested backups and restores. Read from the record, so a success is reported only after it is persisted. */
export function backupRequestsOf(input: StatusInput): Pick<ClusterStatus, 'backupRequests'> {
  const { record, observed, before } = input;
  if (!record) return before?.status.backupRequests ? { backupRequests: before.status.backupRequests } : {};
  const { results = [], operation, work } = record.backups ?? {};
  const helper = observed.data?.helper.ok ? observed.data.helper.value : null;
  const progress =
    helper && helper.id === work?.id && !helper.result ? (helper.lastError ?? helper.progress) : undefined;
  const detail = work && observed.data?.helper.ok === false ? describeProblem(observed.data.helper.problem) : progress;
  const phase = operation && `${describePhase(operation)}${detail === undefined ? '' : `: ${detail}`}`;
  const backupRequests = [
    ...results.map((result) =>
      entry(result, result.service, result.hasSucceeded ? 'Succeeded' : 'Failed', result.message),
    ),
    ...(operation?.request && phase ? [entry(operation.request, operation.service, 'Running', phase)] : []),
    ...pendingRequests(record).map(({ ref, service }) => entry(ref, service, 'Queued', queuedReason(ref, input))),
  ];
  return backupRequests.length > 0 ? { backupRequests } : {};
}

const entry = ({ id, kind, at }: RequestRef, service: string, state: Request['state'], message: string): Request => ({
  id,
  kind,
  service,
  requestedAt: isoTime(at),
  state,
  message,
});

function queuedReason({ kind }: RequestRef, { record, plan }: StatusInput): string {
  const { operation, move } = record?.backups ?? {};
  if (operation) return `another operation is in progress: ${describePhase(operation)}`;
  if (record && move && isMoveInProgress(move)) {
    const isStuck = move.trouble !== undefined && (move.phase === 'copy' || move.phase === 'bring');
    const cancellation = `, which is retrying after an error. To cancel it, run: ${SKEP.move(record.cluster, move.service, move.from)}`;
    return `waiting for the move of ${move.service}${isStuck ? cancellation : ''}`;
  }
  const prerequisite = record && kind === 'Undo' && returnPrerequisite(record);
  if (prerequisite) return prerequisite.text;
  const [hold] = plan.backups ? [] : plan.holds;
  return hold ? `waiting while the cluster is held (${hold.reason})` : 'waiting to start';
}
