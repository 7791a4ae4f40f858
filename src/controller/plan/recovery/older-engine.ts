import { compareVersions } from '../../../base/versions.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { ClusterView } from '../../../model/observed.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';

/**
 * A warning for restoring a backup onto an older Docker version, which is not guaranteed to read all of it. Null if the
 * target is not known to be older.
 *
 * @param target the target machine, which may not exist yet
 * @param backupVersion the Docker version that created the backup
 */
export function olderEngineWarning(
  { record, infrastructure }: ClusterView,
  target: MachineId,
  backupVersion: string,
): string | null {
  const { provider, engine } = record.spec.spec;
  const targetVersion = infrastructure.machines.find(({ id }) => id === target)?.engine?.version;
  // A new machine gets the declared version, or that of the image that the other machines use.
  const otherVersions = infrastructure.machines.flatMap(({ engine: machineEngine }) => machineEngine?.version ?? []);
  const version = targetVersion ?? engine.version ?? otherVersions[0];
  if (!version || !backupVersion || compareVersions(version, backupVersion) >= 0) return null;
  const remediation = usesExistingMachines(provider)
    ? `install Docker ${backupVersion} on ${target}`
    : `declare an engine or image with Docker ${backupVersion}`;
  return `The backup was created with Docker ${backupVersion}, but ${target} has ${version}, which may not read all of it. To be safe, ${remediation} first.`;
}
