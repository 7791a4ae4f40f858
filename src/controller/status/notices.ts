import { ON_SERVER, REMEDIATION_COMMANDS, SKEP, withName } from '../../model/commands.ts';
import { withDisplacements } from '../../model/data/volume-locations.ts';
import type { Desired } from '../../model/desired.ts';
import { isDiskLow, isInotifyShort } from '../../model/hosts/host-limits.ts';
import { engineVersionMismatch } from '../../model/hosts/stale-engine.ts';
import { MANAGERS } from '../../model/ids.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import { unknownHash } from '../../model/machine-hash.ts';
import type { Observed } from '../../model/observed.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { engineBugOf } from '../../model/swarm/engine-bugs.ts';
import { followedPorts } from '../../model/swarm/published-ports.ts';
import { raftOf } from '../../model/swarm/quorum.ts';
import { diskRetentionReason, unusedDisks } from '../plan/drains/local-data.ts';
import { networkNotices } from './network-notices.ts';
import { noHomeNotices } from './no-home.ts';
import { serverNotices } from './server-notices.ts';
import { skippedNotices } from './skipped-notices.ts';
import { volumeLeft } from './volume-left.ts';

export type Notice = NonNullable<ClusterStatus['notices']>[number];

/**
 * Docker renews node certificates automatically, but never the root certificate. This leaves time to plan a rotation.
 */
const ROOT_NOTICE_MS = 90 * 24 * 3_600_000;

/** Maximum number of nodes named in a message. */
const MAX_NAMES_LISTED = 5;

/** Lists conditions that may become problems. Messages contain no numbers that change with every observation. */
export function noticesOf(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  return [
    ...noMargin(observed, desired, record),
    ...rootCertificate(observed),
    ...autolock(observed),
    ...newerImages(observed, record),
    ...engineOfImage(observed, desired),
    ...harmfulEngines(observed, desired),
    ...networksLost(observed, desired),
    ...networkNotices(observed),
    ...unknownHashes(observed, desired, record),
    ...olderAgents(observed),
    ...leftDisks(observed, desired),
    ...excludedHostNotices(observed),
    ...closedPorts(observed, desired),
    ...dataNotices(observed, desired, record),
    ...hostLimitNotices(observed),
    ...serverNotices(observed),
    ...skippedNotices(observed),
  ];
}

const swarmOf = ({ swarm }: Observed) => (swarm.ok ? swarm.value : null);

function dataNotices(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  const seen = swarmOf(observed);
  if (seen === null) return [];
  const swarm = withDisplacements(seen, record?.volumes);
  return [
    ...volumeLeft(swarm, observed.cluster),
    ...noHomeNotices({ ...observed, swarm: { ok: true, value: swarm } }, desired),
  ];
}

/** Managers join one by one until the cluster is first Ready, so zero fault tolerance is normal until then. */
function noMargin(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  const swarm = swarmOf(observed);
  const declared = desired?.spec.spec.managers.count ?? 0;
  if (swarm === null || declared < 3 || !record?.firstReadyAt || raftOf(swarm.members).margin !== 0) return [];
  const what = 'no manager fault tolerance: if one more manager fails, the swarm loses quorum and cannot be changed';
  return [
    {
      kind: 'NoMargin',
      what,
      cure: `to see what is missing and what skep is doing about it: ${SKEP.explain(observed.cluster)}`,
    },
  ];
}

function rootCertificate(observed: Observed): Notice[] {
  const end = swarmOf(observed)?.security?.rootExpiresAt ?? null;
  if (end === null || end - observed.now > ROOT_NOTICE_MS) return [];
  const what = `the swarm's root certificate ${end < observed.now ? 'expired' : 'expires'} on ${formatUtcTime(end).slice(0, 10)}, and the node certificates expire with it`;
  return [{ kind: 'RootCertificate', what, cure: withName(REMEDIATION_COMMANDS.rotateRoot(), observed.cluster) }];
}

function autolock(observed: Observed): Notice[] {
  if (!swarmOf(observed)?.security?.autolock) return [];
  const what =
    'autolock is enabled: a manager that restarts waits for the unlock key, and a lost quorum cannot be recovered without it; skep does not store the key';
  const cure = withName(
    `save the unlock key: ${REMEDIATION_COMMANDS.showUnlockKey()}; or ${REMEDIATION_COMMANDS.endAutolock()}`,
    observed.cluster,
  );
  return [{ kind: 'Autolock', what, cure }];
}

function newerImages({ infrastructure }: Observed, record: ClusterRecord | null): Notice[] {
  const ids = infrastructure.ok ? infrastructure.value.shared.images : {};
  return Object.entries(record?.images ?? {}).flatMap(([name, then]): Notice[] => {
    const now = ids[name];
    if (!record || now === undefined || now === then) return [];
    return [{ kind: 'NewerImage', ...traitsOf(record.spec).newerImage(name, { then, now }, record.spec) }];
  });
}

/** Nodes run the engine version of their image, regardless of the declared version. */
function engineOfImage(observed: Observed, desired: Desired | null): Notice[] {
  const wanted = desired?.spec.spec.engine.version ?? null;
  const image = desired && traitsOf(desired.spec).engineOf(desired.spec);
  const members = swarmOf(observed)?.members ?? [];
  if (!image || !members.some(({ engineVersion }) => engineVersionMismatch({ version: engineVersion }, wanted)))
    return [];
  const what = `the spec declares Docker ${wanted}, but the nodes run the version in their image, ${image}`;
  return [
    { kind: 'OtherEngine', what, cure: `use an image with that version: spec.local.image: docker:${wanted}-dind` },
  ];
}

function harmfulEngines(observed: Observed, desired: Desired | null): Notice[] {
  const members = swarmOf(observed)?.members ?? [];
  const isLocal = desired !== null && traitsOf(desired.spec).engineOf(desired.spec) !== null;
  return [...new Set(members.map(({ engineVersion }) => engineVersion))].sort().flatMap((version): Notice[] => {
    const harm = engineBugOf(version);
    const having = members.filter((m) => m.engineVersion === version && (m.manager !== null || !harm?.isOfManagers));
    if (harm === null || having.length === 0) return [];
    const better = harm.better ?? harm.until;
    const who = having.slice(0, MAX_NAMES_LISTED).map(({ hostname }) => hostname);
    const more = having.length - who.length;
    const what = `Docker ${version} ${harm.what}; affected nodes: ${who.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
    const cure = isLocal ? `spec.local.image: docker:${better}-dind` : `spec.engine.version: ${better}`;
    return [{ kind: 'HarmfulEngine', what, cure: `set ${cure}, or a newer version` }];
  });
}

/** Only an engine restart reconnects such a node to the overlay networks. */
function networksLost(observed: Observed, desired: Desired | null): Notice[] {
  const swarm = swarmOf(observed);
  const isContainer = desired !== null && traitsOf(desired.spec).needsOwnEngine;
  const members = swarm?.members.filter(({ id }) => swarm.withoutNetworks?.includes(id)) ?? [];
  return members.map(({ hostname }) => ({
    kind: 'NetworksLost',
    what: `Docker on ${hostname} is disconnected from the swarm's overlay networks and cannot start tasks that use them`,
    cure: isContainer ? REMEDIATION_COMMANDS.restartNode(hostname) : `on ${hostname}: ${ON_SERVER.restartEngine()}`,
  }));
}

/** Machines for which skep cannot tell whether they are outdated. Rollouts skip them. */
function unknownHashes({ infrastructure }: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const unknown = machines.filter((machine) => {
    const pool = desired?.pools.find((p) => p.name === machine.pool);
    return pool !== undefined && unknownHash(machine, pool, record);
  });
  if (unknown.length === 0) return [];
  const names = unknown.map((m) => m.id).join(', ');
  const what = `another version of skep created ${names} and did not record the values it used: spec changes will not replace these machines`;
  const isLast = desired?.spec.spec.managers.count === 1 && unknown.some(({ pool }) => pool === MANAGERS);
  const first = isLast ? 'declare three managers first, because the only manager holds the swarm state; then ' : '';
  const cure = `${first}remove these machines one at a time: skep replaces them`;
  return [{ kind: 'MachineHashUnknown', what, cure }];
}

function olderAgents({ infrastructure }: Observed): Notice[] {
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const older = machines.filter(({ engine, things }) => engine !== null && things === undefined).map(({ id }) => id);
  if (older.length === 0) return [];
  const what = `the agents on ${older.join(', ')} are older than this skep and do not report local data: skep may remove a node that still has the volume of a rescheduled task`;
  const cure = `before nodes are replaced, check that there is no such volume (${ON_SERVER.listVolumes()} on the node), or upgrade the agent there`;
  return [{ kind: 'OlderAgent', what, cure }];
}

/** Leftover disks that skep does not remove automatically. They cannot be determined while the swarm is unreachable. */
function leftDisks(observed: Observed, desired: Desired | null): Notice[] {
  const swarm = swarmOf(observed);
  const disks = observed.infrastructure.ok ? unusedDisks(observed.infrastructure.value) : [];
  if (swarm === null || desired === null) return [];
  return disks.flatMap((disk): Notice[] => {
    const why = diskRetentionReason(disk, desired, swarm);
    if (why === null) return [];
    const what = `${disk.machine} was removed manually, and its disk is retained: ${why}`;
    return [
      {
        kind: 'LeftDisk',
        what,
        cure: `copy what you need from it, then ${REMEDIATION_COMMANDS.removeDisk(disk.volume)}`,
      },
    ];
  });
}

/** Declared hosts that skep excluded and will not reuse automatically. */
function excludedHostNotices({ infrastructure, cluster }: Observed): Notice[] {
  const aside = infrastructure.ok ? (infrastructure.value.benched ?? []) : [];
  return aside.map((id) => ({
    kind: 'HostAside',
    what: `skep excluded ${id} because it appeared unhealthy, and will not reuse it automatically`,
    cure: `once the host is healthy: ${SKEP.retry(cluster)}`,
  }));
}

/** Published ports that are not reachable from outside. */
function closedPorts({ infrastructure, swarm }: Observed, desired: Desired | null): Notice[] {
  const ports = infrastructure.ok ? infrastructure.value.ports : undefined;
  const followed = swarm.ok && swarm.value && desired ? followedPorts(desired.spec, swarm.value.services) : null;
  if (!ports || !followed) return [];
  const tried = followed.open.flatMap((one) => {
    const closed = ports.closed.find(({ port }) => port === one.port);
    return closed ? [{ ...one, why: closed.why, cure: 'free the port, and skep opens it within two minutes' }] : [];
  });
  const refused = followed.refused.map((one) => ({ ...one, cure: 'publish another port' }));
  return [...tried, ...refused].map(({ port, services, why, cure }) => ({
    kind: 'PortClosed',
    what: `${services.join(', ')} cannot be reached on port ${port} of ${ports.at ?? 'the load balancer'}: ${why}`,
    cure,
  }));
}

function hostLimitNotices({ host: room, infrastructure }: Observed): Notice[] {
  const nodes = infrastructure.ok ? infrastructure.value.machines.length : 0;
  const notices: Notice[] = [];
  if (room?.disk && isDiskLow(room.disk)) {
    const what = "the disk with the Docker engine's data is nearly full";
    notices.push({ kind: 'DiskLow', what, cure: `free up disk space: ${ON_SERVER.showDiskUse()} shows the usage` });
  }
  if (room?.inotify && isInotifyShort(room.inotify, nodes)) {
    const what = `the inotify limits of this host are low for ${nodes} nodes`;
    notices.push({ kind: 'InotifyLow', what, cure: `${SKEP.doctor()} shows the values to set` });
  }
  return notices;
}
