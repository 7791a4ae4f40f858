import { MANAGERS } from '../../../model/ids.ts';
import type { Wait } from '../../../model/plan.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import { SWARM_CONFIG } from '../../../model/record-size.ts';
import type { Step } from '../../../model/step.ts';
import { isManagerChangeInProgress, raftOf } from '../../../model/swarm/quorum.ts';
import { describeRaftLog, isSameRaftLog, raftLogFor } from '../../../model/swarm/raft-log.ts';
import type { RaftLogOptions } from '../../../model/swarm/swarm-view.ts';
import { type DriftCorrectionPlan, dueAt } from '../drift-correction.ts';
import { identityHold } from '../recovery/unreachable-swarm.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';

const BACKOFF_KEY = 'Raft log';
const RECHECK_MS = 1_000;
const NO_UPDATE = { steps: [], corrected: [] };

/**
 * Plans the update that bounds the Raft log, or that extends it for further managers. These options are not drift, and do not
 * affect readiness. A failed update is retried with backoff.
 * @param others the steps that are already planned for the swarm
 */
export function planRaftLog(
  situation: Situation,
  others: readonly Step[],
): Pick<DriftCorrectionPlan, 'steps' | 'corrected'> {
  if (!isLive(situation)) return NO_UPDATE;
  const { record, swarm, now } = situation;
  const change = pendingChange(situation);
  if (!change || identityHold(situation) || dueAt(record.corrections[BACKOFF_KEY], now) > now) return NO_UPDATE;
  if (others.some(({ kind }) => kind === 'set-swarm' || kind === 'promote')) return NO_UPDATE;
  const { raftLog, isRaised } = change;
  const raft = raftOf(swarm.members);
  // A lower interval compacts the log at once, and would drop the entries that an absent manager still needs.
  if (!isRaised && (raft.reachable < raft.n || isManagerChangeInProgress(raft))) return NO_UPDATE;
  const purpose = isRaised
    ? 'a longer Raft log lets managers catch up'
    : "a shorter Raft log limits Docker's memory use";
  const why = `${purpose} (${describeRaftLog(raftLog)})`;
  return {
    steps: [{ kind: 'set-swarm', version: swarm.version, options: { ...swarm.options, raftLog }, why }],
    corrected: [BACKOFF_KEY],
  };
}

/** What a promotion waits for while the log is too short for a new manager. Null if it may proceed. */
export const raftLogWait = (situation: LiveSituation): Wait | null =>
  pendingChange(situation)?.isRaised
    ? { what: "the swarm's Raft settings are being raised for another manager", recheckMs: RECHECK_MS }
    : null;

/** A forecast omits the change, because a plan and its digest must not depend on the size of the record. */
function pendingChange({
  record,
  swarm,
  nodes,
  facts,
}: LiveSituation): { readonly raftLog: RaftLogOptions; readonly isRaised: boolean } | null {
  const current = swarm.raftLog;
  if (!current || facts.isForecast || traitsOf(record.spec).recordStore !== SWARM_CONFIG) return null;
  const inManagerPool = new Set(
    nodes.flatMap(({ machine, member }) => (machine.pool === MANAGERS && member ? member.id : [])),
  );
  const managers = swarm.members.flatMap(({ id, role, manager, engineVersion }) =>
    role === 'manager' || manager !== null || inManagerPool.has(id) ? engineVersion : [],
  );
  const raftLog = raftLogFor(current, Buffer.byteLength(JSON.stringify(record)), managers);
  if (isSameRaftLog(raftLog, current)) return null;
  const isRaised =
    raftLog.snapshotInterval > current.snapshotInterval ||
    raftLog.entriesForSlowFollowers > current.entriesForSlowFollowers;
  return { raftLog, isRaised };
}
