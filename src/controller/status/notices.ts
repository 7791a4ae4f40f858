import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../model/commands.ts';
import { withRecordedDisplacements } from '../../model/data/recorded-displacements.ts';
import type { Desired } from '../../model/desired.ts';
import { commandStep, losingData, remediedBy } from '../../model/diagnosis.ts';
import { isDiskLow, isInotifyLow } from '../../model/hosts/host-limits.ts';
import { MANAGERS } from '../../model/ids.ts';
import { imagesInUse } from '../../model/image-parameter.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import { unknownHash } from '../../model/machine-hash.ts';
import type { Observed } from '../../model/observed.ts';
import { nodeSubject, serviceSubject } from '../../model/problems/subject.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { diagnose } from '../../model/service/diagnosis.ts';
import { hasOnlyExpectedExits } from '../../model/service/recycling.ts';
import { LOADER_SERVICE } from '../../model/sites/route.ts';
import type { Notice } from '../../model/status/status.ts';
import { forwardedPortsOf } from '../../model/swarm/published-ports.ts';
import { raftOf } from '../../model/swarm/quorum.ts';
import { diskRetentionReason, unusedDisks } from '../plan/drains/local-data.ts';
import { apiLimitNotices } from './agent-notices.ts';
import { balancerNotices } from './balancer-notices.ts';
import { additionNotices, comparisonNotices } from './comparison-notices.ts';
import { engineBugNotices, engineVersionNotices } from './engine-notices.ts';
import { instanceNotices } from './instance-notices.ts';
import { networkNotices } from './network-notices.ts';
import { proxyNotices } from './proxy-notices.ts';
import { recordSizeNotices } from './record-size-notice.ts';
import { serverNotices } from './server-notices.ts';
import { sharedVolumeNotices } from './shared-volumes.ts';
import { skippedNotices } from './skipped-notices.ts';
import { unpinnedServiceNotices } from './unpinned-notices.ts';
import { displacedVolumeNotices } from './volume-left.ts';
import { zoneNotices } from './zone-notices.ts';

/**
 * Docker renews node certificates automatically, but never the root certificate. This leaves time to plan a rotation.
 */
const ROOT_NOTICE_MS = 90 * 24 * 3_600_000;

/** Lists conditions that may become problems. Messages contain no numbers that change with every observation. */
export function noticesOf(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  return [
    ...faultToleranceNotices(observed, desired, record),
    ...rootCertificateNotices(observed),
    ...autolockNotices(observed),
    ...newerImageNotices(observed, record),
    ...proxyNotices(observed, desired),
    ...engineVersionNotices(observed, desired, record),
    ...engineBugNotices(observed, desired),
    ...disconnectedNodeNotices(observed, desired),
    ...networkNotices(observed),
    ...recurringCrashNotices(observed, desired),
    ...unknownHashNotices(observed, desired, record),
    ...outdatedAgentNotices(observed),
    ...apiLimitNotices(observed, record),
    ...leftoverDiskNotices(observed, desired),
    ...excludedHostNotices(observed),
    ...standbyNotices(observed),
    ...instanceNotices(observed, desired),
    ...balancerNotices(observed, desired),
    ...comparisonNotices(observed, desired),
    ...additionNotices(observed),
    ...zoneNotices(observed, desired, record),
    ...closedPortNotices(observed, desired),
    ...dataNotices(observed, desired, record),
    ...hostLimitNotices(observed),
    ...recordSizeNotices(record),
    ...serverNotices(observed),
    ...skippedNotices(observed),
  ];
}

const swarmOf = ({ swarm }: Observed) => (swarm.ok ? swarm.value : null);

function dataNotices(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  const listedSwarm = swarmOf(observed);
  if (listedSwarm === null) return [];
  const swarm = withRecordedDisplacements(listedSwarm, record);
  return [
    ...displacedVolumeNotices(swarm, observed.cluster),
    ...sharedVolumeNotices(
      swarm,
      observed.infrastructure.ok ? observed.infrastructure.value.machines : [],
      observed.now,
    ),
    ...unpinnedServiceNotices({ ...observed, swarm: { ok: true, value: swarm } }, desired),
  ];
}

/** Managers join one by one until the cluster is first Ready, so zero fault tolerance is normal until then. */
function faultToleranceNotices(observed: Observed, desired: Desired | null, record: ClusterRecord | null): Notice[] {
  const swarm = swarmOf(observed);
  const declared = desired?.spec.spec.managers.count ?? 0;
  if (swarm === null || declared < 3 || !record?.firstReadyAt || raftOf(swarm.members).margin !== 0) return [];
  const message = 'no manager fault tolerance: if one more manager fails, the swarm loses quorum and cannot be changed';
  return [
    {
      kind: 'NoMargin',
      what: message,
      ...remediedBy(
        commandStep('to see what is missing and what skep is doing about it: ', SKEP.explain(observed.cluster)),
      ),
    },
  ];
}

function rootCertificateNotices(observed: Observed): Notice[] {
  const expiresAt = swarmOf(observed)?.security?.rootExpiresAt ?? null;
  if (expiresAt === null || expiresAt - observed.now > ROOT_NOTICE_MS) return [];
  const message = `the swarm's root certificate ${expiresAt < observed.now ? 'expired' : 'expires'} on ${formatUtcTime(expiresAt).slice(0, 10)}, and the node certificates expire with it`;
  return [
    {
      kind: 'RootCertificate',
      what: message,
      ...remediedBy(commandStep('', REMEDIATION_COMMANDS.rotateRoot(observed.cluster))),
    },
  ];
}

function standbyNotices({ infrastructure }: Observed): Notice[] {
  return (infrastructure.ok ? infrastructure.value.machines : []).flatMap(({ id, standby }): Notice[] => {
    const what = `${id} is in Standby: it is billed and counts toward its pool, but gets no traffic from the load balancer, and skep neither heals nor replaces it`;
    return standby ? [{ kind: 'InstanceInStandby', what, ...remediedBy(commandStep('', standby.release)) }] : [];
  });
}

function autolockNotices(observed: Observed): Notice[] {
  if (!swarmOf(observed)?.security?.autolock) return [];
  const message =
    'autolock is enabled: a manager that restarts waits for the unlock key, and a lost quorum cannot be recovered without it; skep does not store the key';
  const advice = remediedBy(
    commandStep('save the unlock key: ', REMEDIATION_COMMANDS.showUnlockKey(observed.cluster)),
    commandStep('or ', REMEDIATION_COMMANDS.disableAutolock(observed.cluster)),
  );
  return [{ kind: 'Autolock', what: message, ...advice }];
}

function newerImageNotices({ infrastructure }: Observed, record: ClusterRecord | null): Notice[] {
  const ids = infrastructure.ok ? infrastructure.value.shared.images : {};
  return Object.entries(record ? imagesInUse(record) : {}).flatMap(([name, recordedId]): Notice[] => {
    const latestId = ids[name];
    if (!record || latestId === undefined || latestId === recordedId) return [];
    const { what, cure } = traitsOf(record.spec).newerImage(name, { recordedId, latestId }, record.spec);
    return [{ kind: 'NewerImage', what, ...remediedBy(cure) }];
  });
}

/** The mute tells skep that a worker's exits with 0 are intended, so it removes that notice. Other crashes stay visible. */
function recurringCrashNotices(observed: Observed, desired: Desired | null): Notice[] {
  const mutes = (desired?.spec.spec.alerts?.mute ?? []).filter(({ reason }) => reason === 'RecurringCrashes');
  const { services = [], members = [] } = swarmOf(observed) ?? {};
  return services.flatMap((service): Notice[] => {
    const { name, recurringCrash } = service;
    if (!recurringCrash || name === LOADER_SERVICE) return [];
    const isExpected = hasOnlyExpectedExits(service);
    if (isExpected && mutes.some(({ subject = name }) => subject === name)) return [];
    const { message, nextStep } = diagnose(recurringCrash, members);
    const what = `Docker keeps restarting service ${name}: ${message}`;
    const advice = isExpected
      ? 'if the worker exits on purpose, mute RecurringCrashes for it: see docs/guides/monitoring.md; otherwise read its log'
      : nextStep;
    return [{ kind: 'RecurringCrashes', subject: serviceSubject(name), what, ...remediedBy(advice) }];
  });
}

/** Only an engine restart reconnects such a node to the overlay networks. */
function disconnectedNodeNotices(observed: Observed, desired: Desired | null): Notice[] {
  const swarm = swarmOf(observed);
  const isContainer = desired !== null && traitsOf(desired.spec).usesLocalEngine;
  const members = swarm?.members.filter(({ id }) => swarm.withoutNetworks?.includes(id)) ?? [];
  return members.map(({ hostname }) => ({
    kind: 'NetworksLost',
    subject: nodeSubject(hostname),
    what: `Docker on ${hostname} is disconnected from the swarm's overlay networks and cannot start tasks that use them`,
    ...remediedBy(
      isContainer
        ? commandStep('', REMEDIATION_COMMANDS.restartNode(hostname))
        : commandStep(`on ${hostname}: `, ON_SERVER.restartEngine()),
    ),
  }));
}

/** Machines for which skep cannot tell whether they are outdated. Rollouts skip them. */
function unknownHashNotices(
  { infrastructure }: Observed,
  desired: Desired | null,
  record: ClusterRecord | null,
): Notice[] {
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const unknown = machines.filter((machine) => {
    const pool = desired?.pools.find((candidate) => candidate.name === machine.pool);
    return pool !== undefined && unknownHash(machine, pool, record);
  });
  if (unknown.length === 0) return [];
  const names = unknown.map((machine) => machine.id).join(', ');
  const message = `another version of skep created ${names} and did not record the values it used: spec changes will not replace these machines`;
  const isOnlyManager = desired?.spec.spec.managers.count === 1 && unknown.some(({ pool }) => pool === MANAGERS);
  const prerequisite = isOnlyManager
    ? 'declare three managers first, because the only manager holds the swarm state; then '
    : '';
  const remediation = `${prerequisite}remove these machines one at a time: skep replaces them`;
  return [{ kind: 'MachineHashUnknown', what: message, ...remediedBy(remediation) }];
}

function outdatedAgentNotices({ infrastructure }: Observed): Notice[] {
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const outdated = machines
    .filter(({ engine, localData }) => engine !== null && localData === undefined)
    .map(({ id }) => id);
  if (outdated.length === 0) return [];
  const message = `the agents on ${outdated.join(', ')} are older than this skep and do not report local data: skep may remove a node that still has the volume of a rescheduled task`;
  const remediation = commandStep(
    'before nodes are replaced, check that there is no such volume (',
    ON_SERVER.listVolumes(),
    ' on the node), or upgrade the agent there',
  );
  return [{ kind: 'OlderAgent', what: message, ...remediedBy(remediation) }];
}

/** Leftover disks that skep does not remove automatically. They cannot be determined while the swarm is unreachable. */
function leftoverDiskNotices(observed: Observed, desired: Desired | null): Notice[] {
  const swarm = swarmOf(observed);
  const disks = observed.infrastructure.ok ? unusedDisks(observed.infrastructure.value) : [];
  if (swarm === null || desired === null) return [];
  return disks.flatMap((disk): Notice[] => {
    const reason = diskRetentionReason(disk, desired, swarm);
    if (reason === null) return [];
    const message = `${disk.machine} was removed manually, and its disk is retained: ${reason}`;
    return [
      {
        kind: 'LeftDisk',
        what: message,
        ...remediedBy(
          losingData(commandStep('copy what you need from it, then ', REMEDIATION_COMMANDS.removeDisk(disk.volume))),
        ),
      },
    ];
  });
}

/** Declared hosts that skep excluded and will not reuse automatically. */
function excludedHostNotices({ infrastructure, cluster }: Observed): Notice[] {
  const excluded = infrastructure.ok ? (infrastructure.value.benched ?? []) : [];
  return excluded.map((id) => ({
    kind: 'HostAside',
    what: `skep excluded ${id} because it appeared unhealthy, and will not reuse it automatically`,
    ...remediedBy(commandStep('once the host is healthy: ', SKEP.retry(cluster, 'nodes'))),
  }));
}

/** Published ports that are not reachable from outside. */
function closedPortNotices({ infrastructure, swarm }: Observed, desired: Desired | null): Notice[] {
  const ports = infrastructure.ok ? infrastructure.value.ports : undefined;
  const followed = swarm.ok && swarm.value && desired ? forwardedPortsOf(desired.spec, swarm.value.services) : null;
  if (!ports || !followed) return [];
  const failedPorts = followed.open.flatMap((publication) => {
    const closed = ports.closed.find(({ port }) => port === publication.port);
    return closed
      ? [{ ...publication, why: closed.why, remediation: 'free the port, and skep opens it within two minutes' }]
      : [];
  });
  const refused = followed.refused.map((publication) => ({ ...publication, remediation: 'publish another port' }));
  return [...failedPorts, ...refused].map(({ port, services, why: reason, remediation }) => ({
    kind: 'PortClosed',
    subject: serviceSubject(services.join(', ')),
    what: `${services.join(', ')} cannot be reached on port ${port} of ${ports.at ?? 'the load balancer'}: ${reason}`,
    ...remediedBy(remediation),
  }));
}

function hostLimitNotices({ host: limits, infrastructure }: Observed): Notice[] {
  const nodes = infrastructure.ok ? infrastructure.value.machines.length : 0;
  const notices: Notice[] = [];
  if (limits?.disk && isDiskLow(limits.disk)) {
    const message = "the disk with the Docker engine's data is nearly full";
    notices.push({
      kind: 'DiskLow',
      what: message,
      ...remediedBy(commandStep('free up disk space: ', ON_SERVER.showDiskUse(), ' shows the usage')),
    });
  }
  if (limits?.inotify && isInotifyLow(limits.inotify, nodes)) {
    const message = `the inotify limits of this host are low for ${nodes} nodes`;
    notices.push({
      kind: 'InotifyLow',
      what: message,
      ...remediedBy(commandStep('', SKEP.doctor(), ' shows the values to set')),
    });
  }
  return notices;
}
