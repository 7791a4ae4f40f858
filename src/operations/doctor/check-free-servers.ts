import { sshCommandArguments } from '../../model/cluster-spec/ssh-destination.ts';
import { DISABLE_LIVE_RESTORE, ON_CONTROLLER_HOST, ON_SERVER, SKEP } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { FreeEngine, FreeServer } from '../../model/hosts/free-server.ts';
import { formatList } from '../../model/network/detect-faults.ts';
import { describeUnmaintainedEngines, UPGRADE_UNMAINTAINED_ENGINE } from './check-maintenance.ts';
import { errorFinding, ok, warning } from './local-cluster.ts';

/** Tolerated clock skew. The measurement includes the response time, and certificates tolerate more. */
const MAX_CLOCK_SKEW_MS = 10_000;

/** Checks whether servers can form a swarm. Pure. */
export function checkFreeServers(servers: readonly FreeServer[]): readonly DoctorFinding[] {
  const reachable = servers.flatMap(({ ssh, engine }) => (engine ? [{ ssh, engine }] : []));
  const engines = reachable.map(({ engine }) => engine);
  const [first] = reachable;
  return [
    ...servers.flatMap(({ ssh, error }) =>
      error === null
        ? []
        : [
            errorFinding(
              'host',
              error.startsWith(ssh) ? error : `${ssh}: ${error}`,
              `fix access until this command succeeds: ${ON_CONTROLLER_HOST.checkEngine(`ssh ${sshCommandArguments(ssh)}`)}`,
            ),
          ],
    ),
    ...engines.flatMap(checkLiveRestore),
    ...checkExistingMembership(reachable),
    ...checkConsistency(engines),
    ...describeUnmaintainedEngines(engines).map((saw) => warning('engine', saw, UPGRADE_UNMAINTAINED_ENGINE)),
    ...checkSwarmPorts(engines),
    ...(first && reachable.length > 1
      ? [warning('network', UDP_UNCHECKED, `after creating the swarm, run: ${SKEP.doctor(first.ssh)}`)]
      : []),
  ];
}

const UDP_UNCHECKED = 'UDP 7946 and 4789 were not checked: they respond only in a swarm';

const checkLiveRestore = ({ hostname, isLiveRestoring }: FreeEngine): readonly DoctorFinding[] =>
  isLiveRestoring
    ? [
        errorFinding(
          'host',
          `${hostname} cannot be in a swarm: live-restore is on`,
          `on ${hostname}: ${DISABLE_LIVE_RESTORE}`,
        ),
      ]
    : [];

function checkExistingMembership(
  reachable: readonly { readonly ssh: string; readonly engine: FreeEngine }[],
): readonly DoctorFinding[] {
  const members = reachable.filter(({ engine }) => engine.isInSwarm);
  const [first] = members;
  if (!first) return [];
  const names = formatList(members.map(({ engine }) => engine.hostname));
  const remediation = `to check that swarm, specify one of its managers: ${SKEP.doctor(first.ssh)}`;
  return [warning('host', `already in a swarm: ${names}`, remediation)];
}

/** Compares the servers with each other: hostnames, clocks and Docker versions. */
function checkConsistency(engines: readonly FreeEngine[]): readonly DoctorFinding[] {
  const names = engines.map(({ hostname }) => hostname);
  const duplicates = [...new Set(names.filter((name, i) => names.indexOf(name) !== i))];
  const clocks = [...engines].sort((a, b) => a.aheadMs - b.aheadMs);
  const slow = clocks[0];
  const fast = clocks.at(-1);
  const skewMs = slow && fast ? fast.aheadMs - slow.aheadMs : 0;
  const versions = [...new Set(engines.map(({ version }) => version))];
  const hostsWithVersion = (version: string) =>
    formatList(engines.flatMap((engine) => (engine.version === version ? engine.hostname : [])));
  return [
    ...duplicates.map((name) =>
      warning(
        'host',
        `several servers have the hostname ${name} and cannot be distinguished`,
        'give each server a unique hostname',
      ),
    ),
    ...(slow && fast && skewMs > MAX_CLOCK_SKEW_MS
      ? [
          warning(
            'clock',
            `the clock of ${fast.hostname} is ${Math.round(skewMs / 1_000)} s ahead of ${slow.hostname}`,
            'run NTP on each server: certificates are rejected at one hour of clock skew',
          ),
        ]
      : []),
    ...(versions.length > 1
      ? [
          warning(
            'engine',
            `Docker versions differ: ${versions.map((version) => `${version} on ${hostsWithVersion(version)}`).join(', ')}`,
            'install the newest of these versions on all servers',
          ),
        ]
      : versions.map((version) => ok('engine', `Docker ${version} on ${formatList(names)}`))),
  ];
}

/** Reports each blocked port once, with all servers that could not reach it. */
function checkSwarmPorts(engines: readonly FreeEngine[]): readonly DoctorFinding[] {
  const probers = engines.filter(({ unreachablePorts }) => unreachablePorts !== null);
  const findings = engines.flatMap((target): readonly DoctorFinding[] => {
    const ports = [...new Set(probers.flatMap((source) => portsOf(source, target)))].sort((a, b) => a - b);
    return ports.map((port) => {
      const sources = probers.filter((source) => portsOf(source, target).includes(port));
      const command = ON_SERVER.openPort(
        port,
        'tcp',
        sources.map(({ address }) => address),
      );
      return errorFinding(
        'network',
        `no response on TCP ${port} of ${target.hostname} when probed from ${formatList(sources.map(({ hostname }) => hostname))}`,
        `on ${target.hostname}, as a fix until the next reboot: ${command}; then permanently open TCP 2377, TCP and UDP 7946 and UDP 4789 between the servers`,
      );
    });
  });
  if (engines.length < 2) return findings;
  const unchecked = engines.flatMap(({ hostname, unreachablePorts }) => (unreachablePorts === null ? [hostname] : []));
  if (unchecked.length > 0) {
    const message = `TCP 2377 and 7946 were not checked from ${formatList(unchecked)}: no working bash or nc was found, or the check timed out`;
    return [...findings, warning('network', message, 'install bash or nc there, and run this command again')];
  }
  if (findings.length > 0) return findings;
  return [ok('network', 'TCP 2377 and 7946 are open between all servers')];
}

const portsOf = ({ unreachablePorts }: FreeEngine, { address }: FreeEngine): readonly number[] =>
  (unreachablePorts ?? []).flatMap((endpoint) => (endpoint.address === address ? endpoint.port : []));
