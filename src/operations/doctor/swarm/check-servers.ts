import { noticesOf } from '../../../controller/status/notices.ts';
import { skippedNotices } from '../../../controller/status/skipped-notices.ts';
import { sshCommandArguments } from '../../../model/cluster-spec/ssh-destination.ts';
import { ON_CONTROLLER_HOST, UNNAMED_CLUSTER } from '../../../model/commands.ts';
import type { SkippedCheck } from '../../../model/hosts/skipped-check.ts';
import type { CheckedServer, SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId } from '../../../model/ids.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { Machine, Observed } from '../../../model/observed.ts';
import { hasOnlyExpectedExits } from '../../../model/service/recycling.ts';
import type { Notice } from '../../../model/status/status.ts';
import { LOG_ROTATION } from '../../../model/swarm/log-rotation.ts';
import type { SwarmFinding } from './finding.ts';

/** `skep doctor` reports these separately. */
const REPORTED_ELSEWHERE: readonly string[] = ['HarmfulEngine', 'NoHome', 'VolumeLeft', 'CheckSkipped'];

/** The host checks, each with its name in the summary of passed checks. */
const HOST_CHECKS = [
  ['disk', 'disks'],
  ['memory', 'memory'],
  ['clock', 'clocks'],
  ['certificate', 'certificates'],
  ['updates', 'updates'],
] as const;

/** The host conditions of the servers, worded like notices: disks, memory, clocks, updates and restarts. */
export function checkServers(inspection: SwarmInspection, now: number): readonly SwarmFinding[] {
  const isExpectedExit = ({ kind, subject }: Notice): boolean =>
    kind === 'RecurringCrashes' &&
    inspection.swarm.services.some((service) => service.name === subject?.name && hasOnlyExpectedExits(service));
  const notices = noticesOf(asObserved(inspection, now), null, null).filter(
    (notice) => !REPORTED_ELSEWHERE.includes(notice.kind) && !isExpectedExit(notice),
  );
  const warn = (check: SwarmFinding['check'], { what, cure, condition }: Notice): SwarmFinding => {
    return {
      check,
      level: condition === 'DiskReadOnly' ? 'trouble' : 'warning',
      saw: what,
      remediations: [{ description: cure }],
    };
  };
  const skipped = (select: (server: CheckedServer) => readonly SkippedCheck[] | undefined): readonly Notice[] =>
    skippedNotices(asObserved(inspection, now, select));
  return [
    ...(notices.length === 0 ? passedFindings(inspection) : notices.map((notice) => warn('servers', notice))),
    ...unlimitedLogs(inspection),
    ...uncheckedServers(inspection),
    ...skipped(({ skippedChecks }) => skippedChecks).map((notice) => warn('servers', notice)),
    ...skipped(({ network }) => network?.unknown).map((notice) => warn('network', notice)),
  ];
}

/** Names only the checks that ran on every server that was reached. */
function passedFindings(inspection: SwarmInspection): readonly SwarmFinding[] {
  const reached = inspection.servers.filter(({ error, signs }) => error === null && signs !== null);
  const skipped = reached.flatMap(({ skippedChecks = [] }) => skippedChecks.map(({ check }) => check));
  const names = HOST_CHECKS.flatMap(([check, name]) => (skipped.includes(check) ? [] : [name]));
  if (reached.length === 0 || names.length === 0) return [];
  const checks = names.join(', ').replace(/, (\w+)$/, ' and $1');
  const scope = reached.length < inspection.servers.length ? ` of ${listNames(reached, inspection)}` : '';
  return [{ check: 'servers', level: 'ok', saw: `${checks}${scope}` }];
}

const nameOf = (node: NodeId, { swarm }: SwarmInspection): string =>
  swarm.members.find(({ id }) => id === node)?.hostname ?? node;

const listNames = (servers: readonly CheckedServer[], inspection: SwarmInspection): string =>
  formatList(servers.map(({ node }) => nameOf(node, inspection)).sort());

function unlimitedLogs(inspection: SwarmInspection): readonly SwarmFinding[] {
  const unlimited = inspection.servers.filter(({ hasUnlimitedLogs }) => hasUnlimitedLogs);
  if (unlimited.length === 0) return [];
  return [
    {
      check: 'servers',
      level: 'warning',
      saw: `Docker does not limit the size of container logs on ${listNames(unlimited, inspection)}`,
      effect: 'The log of a service without its own logging options grows until the disk is full.',
      remediations: [
        {
          description: `add "log-opts": ${JSON.stringify(LOG_ROTATION)} to /etc/docker/daemon.json there. That needs a restart of Docker, which stops the server's containers, and it affects only new containers`,
        },
      ],
    },
  ];
}

/** Reports the servers that could not be checked. */
function uncheckedServers(inspection: SwarmInspection): readonly SwarmFinding[] {
  const { servers } = inspection;
  const unreachable = servers.filter(({ error }) => error !== null);
  const reasons = [...new Set(unreachable.map(({ error }) => error))];
  const findings = reasons.map((reason): SwarmFinding => {
    const affected = unreachable.filter(({ error }) => error === reason);
    const [{ ssh = '' } = {}] = affected;
    const message = `cannot check ${formatList(affected.map(({ node }) => nameOf(node, inspection)))}, because Docker is not reachable there over SSH: ${reason}`;
    const command = ON_CONTROLLER_HOST.checkEngine(`ssh ${sshCommandArguments(ssh)}`);
    return {
      check: 'servers',
      level: 'warning',
      saw: message,
      remediations: [{ description: 'make sure that this command succeeds without a prompt', command }],
    };
  });
  if (servers.length > 0) return findings;
  const message = "not checked (skep cannot run checks on this cluster's nodes): overlay networks and hosts";
  return [{ check: 'network', level: 'warning', saw: message }];
}

/** Converts the check results to the `Observed` that notices are computed from. */
function asObserved(
  { swarm, servers }: SwarmInspection,
  now: number,
  skippedOf: (server: CheckedServer) => readonly SkippedCheck[] | undefined = () => [],
): Observed {
  const machines = swarm.members.map((member): Machine => {
    const server = servers.find(({ node }) => node === member.id);
    return {
      id: member.hostname as MachineId,
      pool: member.role === 'manager' ? MANAGERS : 'workers',
      zone: '',
      address: member.address,
      hash: '',
      state: 'running',
      neverStarted: false,
      createdAt: now,
      engine: null,
      detail: null,
      signs: server?.signs ?? [],
      skippedChecks: (server && skippedOf(server)) ?? [],
      localData: [],
    };
  });
  const shared = { state: 'ready', differences: [], forwardTo: null, leftovers: 0, images: {} } as const;
  return {
    cluster: UNNAMED_CLUSTER as ClusterName,
    now,
    record: { ok: true, value: null },
    infrastructure: { ok: true, value: { machines, shared, unmanaged: [] } },
    swarm: { ok: true, value: swarm },
  };
}
