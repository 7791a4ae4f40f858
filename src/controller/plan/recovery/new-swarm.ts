import type { Desired } from '../../../model/desired.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { labelKeys } from '../../../model/read-record.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import type { Node } from '../nodes.ts';
import { founderName } from '../pools/machines.ts';
import { recordStep, stamp } from '../record.ts';
import type { Situation } from '../situation.ts';
import { type OverridePlan, planWithSteps, waitingFor } from './override-plan.ts';

/**
 * Plans `skep recover --start-over`: makes every machine leave the old swarm, starting it first if it is stopped, and
 * then marks that swarm as abandoned on the record. skep then builds the cluster from the existing machines as if it
 * were new. The plan waits for machines that are booting or unobserved. A running but unreachable worker is skipped,
 * and healed once it responds.
 */
export function planNewSwarm({ desired, record, now, facts }: Situation, nodes: readonly Node[]): OverridePlan {
  const leaveSteps = nodes.flatMap(({ machine: { id, state, neverStarted, engine } }): readonly Step[] => {
    const reason = 'its previous swarm was abandoned';
    if (state === 'stopped' && !neverStarted) return [{ kind: 'start-machine', machine: id, why: reason }];
    return engine === null || engine.swarm === 'inactive' ? [] : [{ kind: 'leave', machine: id, why: reason }];
  });
  if (leaveSteps.length > 0) return planWithSteps(leaveSteps);
  const unobserved = nodes.filter(({ machine }) => machine.state === 'booting' || machine.state === 'unknown');
  if (unobserved.length > 0)
    return waitingFor(...unobserved.map(({ machine }) => `${machine.id} is not reachable yet`));
  return planWithSteps([
    recordStep(
      stamp({ ...resetRecord(desired, record, nodes), recoveredAt: now }, facts),
      `swarm ${record.swarmId} is abandoned`,
    ),
  ]);
}

/**
 * Resets the record to its state before the swarm was initialized. The recovery intent is retained until the new swarm
 * responds, when the old managers are removed.
 */
function resetRecord(desired: Desired, record: ClusterRecord, nodes: readonly Node[]): ClusterRecord {
  const manager = nodes.find(({ machine }) => machine.pool === MANAGERS)?.machine.id;
  const { security: _, ...rest } = record;
  return {
    ...rest,
    swarmId: null,
    givenUp: [...(record.givenUp ?? []), ...(record.swarmId === null ? [] : [record.swarmId])],
    founder: manager ?? founderName(desired, record.revision + 1, new Set()),
    firstReadyAt: null,
    health: [],
    rollout: null,
    rebalance: null,
    corrections: {},
    applied: { specHash: null, labels: labelKeys(desired.spec) },
  };
}
