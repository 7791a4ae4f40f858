import { CliError } from '../../base/exit.ts';
import { generateMachineNames } from '../../controller/plan/pools/machines.ts';
import type { BackupSummary } from '../../controller/plan/recovery/propose.ts';
import { ON_SERVER } from '../../model/commands.ts';
import { offerCommand } from '../../model/destructive-commands.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import type { ClusterView } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import { type EncryptedBackup, openEncryptedBackup } from './encrypted-backup.ts';
import { validateSwarmArchive } from './swarm-archive.ts';

/** Opens and validates a backup, rejecting one from another cluster, and chooses the machine to restore it onto. */
export async function openBackup(
  { name, view }: { readonly name: string; readonly view: ClusterView },
  path: string,
  key: Buffer,
): Promise<{ readonly backup: EncryptedBackup; readonly restored: BackupSummary }> {
  const backup = await openEncryptedBackup(path, key);
  const { cluster, swarmId, address, machine, madeAt } = backup.metadata;
  if (cluster !== name) throw new CliError(`${path} is a backup of ${cluster}.`);
  const problem = await validateSwarmArchive(backup.state());
  if (problem !== null)
    throw new CliError(`${path}: no swarm can be restored from this backup (${problem}). Use an older backup.`);
  const description = `the backup of ${machine} from ${madeAt}`;
  const restored = { swarmId, address, machine: restoreTargetOf(view, machine), description };
  return { backup, restored };
}

/**
 * The machine to restore the backup onto: a new one or, if the provider cannot create machines, the backup's source
 * machine or another free one.
 */
function restoreTargetOf({ record, infrastructure }: ClusterView, sourceMachine: MachineId): MachineId {
  const { machines, benched = [], refused = [] } = infrastructure;
  if (!usesExistingMachines(record.spec.spec.provider)) {
    const usedNames = new Set<string>(machines.map((m) => m.id));
    const [newName] = generateMachineNames(
      { cluster: record.cluster, pool: MANAGERS, salt: record.revision + 1 },
      usedNames,
      1,
    );
    return newName as MachineId;
  }
  const isBusy = (id: MachineId): boolean =>
    benched.includes(id) ||
    refused.some((host) => host.id === id) ||
    machines.some((m) => m.id === id && m.engine?.swarm !== 'inactive' && m.state !== 'stopped');
  const free = traitsOf(record.spec)
    .listedMachines(record.spec, MANAGERS)
    .flatMap(({ id }) => (isBusy(id) ? [] : [id]));
  const target = free.find((id) => id === sourceMachine) ?? free[0];
  if (target !== undefined) return target;
  // Only these belong to the lost swarm. Any other server may be in a working swarm.
  const oldManagerIds = machines.flatMap(({ id, pool, engine }) => (pool === MANAGERS && engine !== null ? [id] : []));
  const [oldManager] = oldManagerIds;
  const leaveHint = oldManager
    ? `. ${offerCommand(`Or, on ${oldManager}, to delete its copy of the swarm's state`, ON_SERVER.forceLeaveSwarm())}`
    : '';
  throw new CliError(
    `no server with pool: managers is available for the restore. One must be reachable and in no swarm: install Docker on one${leaveHint}`,
  );
}
