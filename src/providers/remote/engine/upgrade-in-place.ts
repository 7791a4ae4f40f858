import { fail, ok, type Result } from '../../../base/result.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { Problem } from '../../../model/problem.ts';
import type { ClusterRef } from '../../refs.ts';
import type { InstallEngine } from './install-engine.ts';

/** Upgrades the engine of a host to the declared version. */
export function createUpgradeInPlace(sshMachines: SshMachines, installEngine: InstallEngine) {
  return async (
    { cluster, spec }: ClusterRef,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> => {
    const sshMachine = sshMachines.find(cluster, machine);
    const desiredVersion = spec.spec.engine.version;
    if (sshMachine === null) return fail({ kind: 'gone', what: sshMachines.messages.entryOf(machine) });
    return desiredVersion === null ? ok(undefined) : installEngine(sshMachine, desiredVersion, 'member', signal);
  };
}
