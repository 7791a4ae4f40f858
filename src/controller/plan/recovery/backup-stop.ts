import { formatUtcTime } from '../../../model/iso-time.ts';
import { isManagerChangeInProgress, raftOf } from '../../../model/swarm/quorum.ts';
import { latestIntent } from '../record.ts';
import type { Situation } from '../situation.ts';
import { dropIntent, type OverridePlan, planWithSteps, waitingFor } from './override-plan.ts';

/**
 * The plan that keeps a manager's engine stopped while an operator backs up its swarm state. No other work starts
 * meanwhile. Null if no backup was requested. The request (intent) is dropped, so that normal planning restarts the
 * engine, when it expires or the stop is unsafe: another manager is unreachable, the quorum would be lost, or the
 * manager is the leader of several.
 */
export function planBackupStop({ record, infrastructure, swarm, nodes, now, facts }: Situation): OverridePlan | null {
  const intent = latestIntent(record, 'backup');
  if (intent === null) return null;
  const finish = (reason: string) => dropIntent(record, 'backup', reason, facts);
  const until = intent.until ?? 0;
  if (now >= until) return finish('the backup finished or timed out');
  const node = nodes.find((candidate) => candidate.machine.id === intent.machine);
  if (node === undefined) return finish('the manager to back up no longer exists');
  const { id, state } = node.machine;
  const managers = infrastructure.machines.filter((machine) => machine.pool === node.machine.pool);
  const isStopped = state === 'stopped';
  if (managers.length === 1 && isStopped)
    return waitingFor(`the swarm state of ${id} is being backed up until ${formatUtcTime(until)}`);
  if (swarm === null) return finish('the swarm is unreachable');
  const remainingRaft = raftOf(swarm.members.filter(({ id: memberId }) => memberId !== node.member?.id));
  if (remainingRaft.reachable < remainingRaft.n) return finish('another manager is not reachable');
  if (isStopped) return waitingFor(`the swarm state of ${id} is being backed up until ${formatUtcTime(until)}`);
  const raft = raftOf(swarm.members);
  const isOnlyManager = raft.n === 1 && managers.length === 1;
  if (isManagerChangeInProgress(raft)) return waitingFor('another change of the managers is in progress');
  if (!isOnlyManager && raft.margin < 1) return finish('stopping a manager would lose the quorum');
  if (!isOnlyManager && node.member?.manager?.leader !== false)
    return finish(`${id} is the swarm leader, or is not a manager`);
  return planWithSteps([
    { kind: 'stop-machine', machine: id, why: 'its engine is stopped for a backup of its swarm state' },
  ]);
}
