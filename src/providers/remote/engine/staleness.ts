import { tryEngineCall } from '../../../docker/problems.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { ListedMember, ObservedHost } from '../../../model/hosts/observed-host.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { isDrainedForUpgrade, staleEngine } from '../../../model/hosts/stale-engine.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Machine } from '../../../model/observed.ts';
import type { RemoteConnections } from '../connections.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import { isEngineUnverified } from './install-engine.ts';
import type { UpgradeBlockers } from './upgrade-blockers.ts';

const UNVERIFIED_ENGINE_MESSAGE = 'its upgraded engine has not started a container yet';

/** How a host's engine differs from the declared one. Null if it matches or skep cannot tell. */
export type Staleness = (
  cluster: ClusterName,
  host: ObservedHost,
  member: ListedMember | null,
  spec: ClusterSpec,
  signal: AbortSignal,
) => Promise<Machine['stale'] | null>;

export function createStaleness(
  sshMachines: SshMachines,
  connections: RemoteConnections,
  blockers: UpgradeBlockers,
): Staleness {
  /**
   * Whether the engine's packages changed and it has not started a container since. Assumes so if the request fails.
   */
  async function isUpgradeIncomplete(
    cluster: ClusterName,
    { engine, id }: ObservedHost,
    member: ListedMember | null,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (engine === null || !isDrainedForUpgrade(member)) return false;
    const unverified = await tryEngineCall(id, signal, () => isEngineUnverified(connections.to(cluster, id), signal));
    return !unverified.ok || unverified.value;
  }

  return async (cluster, host, member, { spec }, signal) => {
    const desiredVersion = spec.engine.version;
    if (desiredVersion === null) return null;
    const isIncomplete = await isUpgradeIncomplete(cluster, host, member, signal);
    const difference =
      staleEngine(host.engine, member, desiredVersion) ?? (isIncomplete ? UNVERIFIED_ENGINE_MESSAGE : null);
    if (difference === null) return null;
    const since = sshMachines.retriedAt(cluster, 'rollout');
    const { reason, isReachable, mayBeInstalling, ...details } = await blockers.of(
      sshTargetOf(host.sshMachine),
      desiredVersion,
      since,
      signal,
    );
    if (host.engine === null && !isReachable) return null;
    // An installation outlives the connection that started it, and stops the engine only once it has its packages. If
    // the check or the wait for an installation failed, one may be running, so the node must stay drained.
    const isUnknown = !isReachable || mayBeInstalling === true;
    const mayHaveBegun = isIncomplete || (isUnknown && isDrainedForUpgrade(member));
    return { what: difference, hindrance: reason, ...details, ...(mayHaveBegun && { isBegun: mayHaveBegun }) };
  };
}
