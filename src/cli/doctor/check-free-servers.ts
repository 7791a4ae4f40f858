import { sshCommandArguments } from '../../model/cluster-spec/ssh-destination.ts';
import { DISABLE_LIVE_RESTORE, ON_CONTROLLER_HOST, ON_SERVER, SKEP } from '../../model/commands.ts';
import type { Finding } from '../../model/finding.ts';
import type { FreeEngine, FreeServer } from '../../model/hosts/free-server.ts';
import { listed } from '../../model/network/detect-faults.ts';
import { ok, trouble, warning } from './local-cluster.ts';

/** Tolerated clock skew. The measurement includes the response time, and certificates tolerate more. */
const MAX_CLOCK_SKEW_MS = 10_000;

/** Checks whether servers can form a swarm. Pure. */
export function checkFreeServers(servers: readonly FreeServer[]): readonly Finding[] {
  const there = servers.flatMap(({ ssh, engine }) => (engine ? [{ ssh, engine }] : []));
  const engines = there.map(({ engine }) => engine);
  const [first] = there;
  return [
    ...servers.flatMap(({ ssh, trouble: why }) =>
      why === null
        ? []
        : [
            trouble(
              'host',
              why.startsWith(ssh) ? why : `${ssh}: ${why}`,
              `fix access until this command succeeds: ${ON_CONTROLLER_HOST.askEngine(`ssh ${sshCommandArguments(ssh)}`)}`,
            ),
          ],
    ),
    ...engines.flatMap(checkLiveRestore),
    ...checkExistingMembership(there),
    ...checkConsistency(engines),
    ...checkSwarmPorts(engines),
    ...(first && there.length > 1
      ? [warning('network', UDP_UNCHECKED, `after creating the swarm, run: ${SKEP.doctor(first.ssh)}`)]
      : []),
  ];
}

const UDP_UNCHECKED = 'UDP 7946 and 4789 were not checked: they respond only in a swarm';

const checkLiveRestore = ({ hostname, isLiveRestoring }: FreeEngine): readonly Finding[] =>
  isLiveRestoring
    ? [
        trouble(
          'host',
          `${hostname} cannot be in a swarm: live-restore is on`,
          `on ${hostname}: ${DISABLE_LIVE_RESTORE}`,
        ),
      ]
    : [];

function checkExistingMembership(
  there: readonly { readonly ssh: string; readonly engine: FreeEngine }[],
): readonly Finding[] {
  const members = there.filter(({ engine }) => engine.isInSwarm);
  const [first] = members;
  if (!first) return [];
  const names = listed(members.map(({ engine }) => engine.hostname));
  const cure = `to check that swarm, specify one of its managers: ${SKEP.doctor(first.ssh)}`;
  return [warning('host', `already in a swarm: ${names}`, cure)];
}

/** Compares the servers with each other: hostnames, clocks and Docker versions. */
function checkConsistency(engines: readonly FreeEngine[]): readonly Finding[] {
  const names = engines.map(({ hostname }) => hostname);
  const twice = [...new Set(names.filter((name, i) => names.indexOf(name) !== i))];
  const clocks = [...engines].sort((a, b) => a.aheadMs - b.aheadMs);
  const [slow, fast] = [clocks[0], clocks.at(-1)];
  const apartMs = slow && fast ? fast.aheadMs - slow.aheadMs : 0;
  const versions = [...new Set(engines.map(({ version }) => version))];
  const on = (version: string) => listed(engines.flatMap((each) => (each.version === version ? each.hostname : [])));
  return [
    ...twice.map((name) =>
      warning(
        'host',
        `several servers have the hostname ${name} and cannot be distinguished`,
        'give each server a unique hostname',
      ),
    ),
    ...(slow && fast && apartMs > MAX_CLOCK_SKEW_MS
      ? [
          warning(
            'clock',
            `the clock of ${fast.hostname} is ${Math.round(apartMs / 1_000)} s ahead of ${slow.hostname}`,
            'run NTP on each server: certificates are rejected at one hour of clock skew',
          ),
        ]
      : []),
    ...(versions.length > 1
      ? [
          warning(
            'engine',
            `Docker versions differ: ${versions.map((version) => `${version} on ${on(version)}`).join(', ')}`,
            'install the newest of these versions on all servers',
          ),
        ]
      : versions.map((version) => ok('engine', `Docker ${version} on ${listed(names)}`))),
  ];
}

/** Reports each blocked port once, with all servers that could not reach it. */
function checkSwarmPorts(engines: readonly FreeEngine[]): readonly Finding[] {
  const asked = engines.filter(({ unanswered }) => unanswered !== null);
  const found = engines.flatMap((closed): readonly Finding[] => {
    const ports = [...new Set(asked.flatMap((by) => portsOf(by, closed)))].sort((a, b) => a - b);
    return ports.map((port) => {
      const by = asked.filter((each) => portsOf(each, closed).includes(port));
      const typed = ON_SERVER.openPort(
        port,
        'tcp',
        by.map(({ address }) => address),
      );
      return trouble(
        'network',
        `no response on TCP ${port} of ${closed.hostname} when probed from ${listed(by.map(({ hostname }) => hostname))}`,
        `on ${closed.hostname}, as a fix until the next reboot: ${typed}; then permanently open TCP 2377, TCP and UDP 7946 and UDP 4789 between the servers`,
      );
    });
  });
  if (engines.length < 2) return found;
  const unchecked = engines.flatMap(({ hostname, unanswered }) => (unanswered === null ? [hostname] : []));
  if (unchecked.length > 0) {
    const saw = `TCP 2377 and 7946 were not checked from ${listed(unchecked)}: no working bash or nc was found, or the check timed out`;
    return [...found, warning('network', saw, 'install bash or nc there, and run this command again')];
  }
  if (found.length > 0) return found;
  return [ok('network', 'TCP 2377 and 7946 are open between all servers')];
}

const portsOf = ({ unanswered }: FreeEngine, { address }: FreeEngine): readonly number[] =>
  (unanswered ?? []).flatMap((each) => (each.address === address ? each.port : []));
