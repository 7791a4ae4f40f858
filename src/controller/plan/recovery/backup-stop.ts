import { formatUtcTime } from '../../../model/iso-time.ts';
import { isManagerChangeInProgress, raftOf } from '../../../model/swarm/quorum.ts';
import { latestIntent } from '../record.ts';
import type { Situation } from '../situation.ts';
import { dropIntent, type OverridePlan, planWithSteps, waitingFor } from './override-plan.ts';

/**
 * Stops a manager's engine until the backup intent ends, so that its swarm state can be read. No other work starts
 * meanwhile. If another manager becomes unhealthy, the intent is dropped and the engine is restarted. Null if no backup
 * was requested.
 */
export function planBackupStop({ record, infrastructure, swarm, nodes, now, facts }: Situation): OverridePlan | null {
  const recovery = latestIntent(record, 'backup');
  if (recovery === null) return null;
  const over = (why: string) => dropIntent(record, 'backup', why, facts);
  const until = recovery.until ?? 0;
  if (now >= until) return over('the backup finished or timed out');
  const node = nodes.find((n) => n.machine.id === recovery.machine);
  if (node === undefined) return over('the manager to back up no longer exists');
  const { id, state } = node.machine;
  const managers = infrastructure.machines.filter((m) => m.pool === node.machine.pool);
  const isStopped = state === 'stopped';
  if (managers.length === 1 && isStopped)
    return waitingFor(`the swarm state of ${id} is being backed up until ${formatUtcTime(until)}`);
  if (swarm === null) return over('the swarm is unreachable');
  const others = raftOf(swarm.members.filter(({ id: other }) => other !== node.member?.id));
  if (others.reachable < others.n) return over('another manager is not reachable');
  if (isStopped) return waitingFor(`the swarm state of ${id} is being backed up until ${formatUtcTime(until)}`);
  const raft = raftOf(swarm.members);
  const isAlone = raft.n === 1 && managers.length === 1;
  if (isManagerChangeInProgress(raft)) return waitingFor('another change of the managers is in progress');
  if (!isAlone && raft.margin < 1) return over('stopping a manager would lose the quorum');
  if (!isAlone && node.member?.manager?.leader !== false) return over(`${id} is the swarm leader, or is not a manager`);
  return planWithSteps([
    { kind: 'stop-machine', machine: id, why: 'its engine is stopped for a backup of its swarm state' },
  ]);
}
