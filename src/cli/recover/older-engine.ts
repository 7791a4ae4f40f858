import type { MachineId } from '../../model/ids.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { compareVersions } from '../../model/swarm/engine-bugs.ts';
import type { ClusterView } from '../intents/with-cluster.ts';

/**
 * A warning for restoring a backup onto an older Docker version, which is not guaranteed to read all of it. Null if the
 * target is not known to be older.
 *
 * @param taker the target machine, which may not exist yet
 * @param made the Docker version that created the backup
 */
export function olderEngineWarning(
  { record, infrastructure }: ClusterView,
  taker: MachineId,
  made: string,
): string | null {
  const { provider, engine } = record.spec.spec;
  const there = infrastructure.machines.find(({ id }) => id === taker)?.engine?.version;
  // A new machine gets the declared version, or that of the image that the other machines use.
  const others = infrastructure.machines.flatMap(({ engine: its }) => its?.version ?? []);
  const version = there ?? engine.version ?? others[0];
  if (!version || !made || compareVersions(version, made) >= 0) return null;
  const cure = usesExistingMachines(provider)
    ? `install Docker ${made} on ${taker}`
    : `declare an engine or image with Docker ${made}`;
  return `The backup was created with Docker ${made}, but ${taker} has ${version}, which may not read all of it. To be safe, ${cure} first.`;
}
