import { CliError } from '../../base/exit.ts';
import { nodesOf } from '../../controller/plan/nodes.ts';
import type { MachineId } from '../../model/ids.ts';
import type { ClusterView, Machine } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import { majority } from '../../model/swarm/quorum.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';

export interface ChosenManager {
  readonly machine: Machine;
  readonly swarm: SwarmView;
  /** True for the only manager. While its engine is stopped, the swarm cannot change or restart tasks. */
  readonly isOutage: boolean;
}

/** Fails early if skep cannot stop the machine. Otherwise the command would wait for the whole backup timeout. */
export async function assertCanStop(
  { provider, ref }: { readonly provider: Provider; readonly ref: ClusterRef },
  machine: MachineId,
  { signal }: { readonly signal: AbortSignal },
): Promise<void> {
  const permission = await provider.infrastructure.mayStop?.(ref, machine, signal);
  if (permission && !permission.ok) throw new CliError(`${describeProblem(permission.problem)}. Nothing was changed.`);
}

/** Chooses the manager whose engine to stop: a follower that the quorum does not need, or the only manager. */
export function chooseManager({ record, infrastructure, swarm }: ClusterView): ChosenManager {
  const name = record.cluster;
  if (!swarm.ok) throw new CliError(`the swarm of ${name} is unreachable (${describeProblem(swarm.problem)}).`);
  if (swarm.value === null) throw new CliError(`${name} has no swarm.`);
  const managers = nodesOf(infrastructure, swarm.value).filter(({ member }) => member?.manager);
  const [first] = managers;
  if (first && managers.length === 1) return { machine: first.machine, swarm: swarm.value, isOutage: true };
  const reachable = managers.filter(({ member }) => member?.manager?.reachability === 'reachable');
  if (reachable.length < managers.length || reachable.length - majority(managers.length) < 1) {
    throw new CliError(
      `${name}: only ${reachable.length} of ${managers.length} managers are reachable, so skep cannot stop one for a backup.`,
    );
  }
  const follower = reachable.find(({ member }) => member?.manager?.leader === false);
  if (follower === undefined) throw new CliError(`${name}: every manager reports that it is the leader. Try again.`);
  return { machine: follower.machine, swarm: swarm.value, isOutage: false };
}
