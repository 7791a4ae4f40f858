import { fail, ok, type Result } from '../../../base/result.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { Problem } from '../../../model/problem.ts';
import type { ClusterRef } from '../../provider.ts';
import type { InstallEngine } from './install-engine.ts';

/** Upgrades the engine of a host to the declared version. */
export function createUpgradeInPlace(places: SshMachines, installEngine: InstallEngine) {
  return async (
    { cluster, spec }: ClusterRef,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> => {
    const place = places.find(cluster, machine);
    const want = spec.spec.engine.version;
    if (place === null) return fail({ kind: 'gone', what: places.words.entryOf(machine) });
    return want === null ? ok(undefined) : installEngine(place, want, 'member', signal);
  };
}
