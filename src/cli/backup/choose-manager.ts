import { nodesOf } from '../../controller/plan/nodes.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import { majority } from '../../model/swarm/quorum.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import type { CliContext } from '../context.ts';
import { Refusal } from '../exit.ts';
import type { ClusterSession, ClusterView } from '../intents/with-cluster.ts';

export interface ChosenManager {
  readonly machine: Machine;
  readonly swarm: SwarmView;
  /** True for the only manager. While its engine is stopped, the swarm cannot change or restart tasks. */
  readonly isOutage: boolean;
}

/** Fails early if skep cannot stop the machine. Otherwise the command would wait for the whole backup timeout. */
export async function assertCanStop(
  { provider, ref }: Pick<ClusterSession, 'provider' | 'ref'>,
  machine: MachineId,
  { signal }: CliContext,
): Promise<void> {
  const may = await provider.infrastructure.mayStop?.(ref, machine, signal);
  if (may && !may.ok) throw new Refusal(`${describeProblem(may.problem)}. Nothing was changed.`);
}

/** Chooses the manager whose engine to stop: a follower that the quorum does not need, or the only manager. */
export function chooseManager({ record, infrastructure, swarm }: ClusterView): ChosenManager {
  const name = record.cluster;
  if (!swarm.ok) throw new Refusal(`the swarm of ${name} is unreachable (${describeProblem(swarm.problem)}).`);
  if (swarm.value === null) throw new Refusal(`${name} has no swarm.`);
  const managers = nodesOf(infrastructure, swarm.value).filter(({ member }) => member?.manager);
  const [only] = managers;
  if (only && managers.length === 1) return { machine: only.machine, swarm: swarm.value, isOutage: true };
  const reachable = managers.filter(({ member }) => member?.manager?.reachability === 'reachable');
  if (reachable.length < managers.length || reachable.length - majority(managers.length) < 1) {
    throw new Refusal(
      `${name}: only ${reachable.length} of ${managers.length} managers are reachable, so skep cannot stop one for a backup.`,
    );
  }
  const spared = reachable.find(({ member }) => member?.manager?.leader === false);
  if (spared === undefined) throw new Refusal(`${name}: every manager reports that it is the leader. Try again.`);
  return { machine: spared.machine, swarm: swarm.value, isOutage: false };
}
