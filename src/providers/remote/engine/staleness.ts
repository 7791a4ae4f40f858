import { tryEngineCall } from '../../../docker/problems.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { ListedMember, ObservedHost } from '../../../model/hosts/observed-host.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { isDrainedForUpgrade, staleEngine } from '../../../model/hosts/stale-engine.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Connections } from '../connections.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import { isEngineUnverified } from './install-engine.ts';
import type { UpgradeBlockers } from './upgrade-blockers.ts';

const UNPROVEN_ENGINE = 'its upgraded engine has not started a container yet';

/** How a host's engine differs from the declared one. Null if it matches or skep cannot tell. */
export type Staleness = (
  cluster: ClusterName,
  host: ObservedHost,
  member: ListedMember | null,
  spec: ClusterSpec,
  signal: AbortSignal,
) => Promise<Machine['stale'] | null>;

export function createStaleness(places: SshMachines, connections: Connections, blockers: UpgradeBlockers): Staleness {
  /**
   * Whether the engine's packages changed and it has not started a container since. Assumes so if the request fails.
   */
  async function isHalfDone(
    cluster: ClusterName,
    { engine, id }: ObservedHost,
    member: ListedMember | null,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (engine === null || !isDrainedForUpgrade(member)) return false;
    const unproven = await tryEngineCall(id, signal, () => isEngineUnverified(connections.to(cluster, id), signal));
    return !unproven.ok || unproven.value;
  }

  return async (cluster, host, member, { spec }, signal) => {
    const want = spec.engine.version;
    if (want === null) return null;
    const isBegun = await isHalfDone(cluster, host, member, signal);
    const what = staleEngine(host.engine, member, want) ?? (isBegun ? UNPROVEN_ENGINE : null);
    if (what === null) return null;
    const since = places.pardonedAt(cluster);
    const { said, isReached, ...asked } = await blockers.of(sshTargetOf(host.place), want, since, signal);
    if (host.engine === null && !isReached) return null;
    return { what, hindrance: said, ...asked, ...(isBegun && { isBegun }) };
  };
}
