import { tryEngineCall } from '../../docker/problems.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { refused } from '../../model/problem.ts';
import type { Swarm } from '../swarm-control.ts';

/**
 * Wraps a swarm so that `forceNew` is rejected on a manager whose keys are encrypted by autolock. The manager would
 * lose its swarm state, which may be the last copy. skep may not know that autolock is on if the quorum was lost before
 * its first observation.
 */
export function withLockedKeysGuard(
  swarm: Swarm,
  hasLockedKeys: (machine: MachineId, signal: AbortSignal, cluster: ClusterName) => Promise<boolean>,
): Swarm {
  return {
    ...swarm,
    async forceNew(ref, machine, security, signal) {
      const isLocked = await tryEngineCall(machine, signal, () => hasLockedKeys(machine, signal, ref.cluster));
      if (!isLocked.ok) return isLocked;
      if (!isLocked.value) return swarm.forceNew(ref, machine, security, signal);
      const detail = `autolock is enabled, and Docker cannot force a new cluster from the encrypted keys of ${machine}; instead run: ${SKEP.recover(ref.cluster, { unlockKeyFile: 'FILE' })}`;
      return refused(detail);
    },
  };
}
