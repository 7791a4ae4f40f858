import { REMEDIATION_COMMANDS, UNNAMED_CLUSTER } from '../../../model/commands.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { NetworkRemediation } from '../../../model/network.ts';
import { engineBugOf, isInReleaseRange } from '../../../model/swarm/engine-bugs.ts';
import {
  DEFAULT_DOCKER_VERSION,
  hasUnknownInternals,
  NEWEST_RECORDED_VERSION,
} from '../../../model/swarm/engine-releases.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { plural } from '../../../report/words.ts';
import { describeUnmaintainedEngines, UPGRADE_UNMAINTAINED_ENGINE } from '../check-maintenance.ts';
import type { SwarmFinding } from './finding.ts';

/** Checks node availability, manager fault tolerance and engine versions. */
export const checkMembers = (swarm: SwarmView): readonly SwarmFinding[] => [
  ...checkNodeStates(swarm),
  ...checkQuorum(swarm),
  ...checkEngineVersions(swarm),
];

const hostnamesOf = (members: readonly Member[]): string => members.map(({ hostname }) => hostname).join(' ');

function checkNodeStates({ members }: SwarmView): readonly SwarmFinding[] {
  const downNodes = members.filter(({ state }) => state === 'down' || state === 'disconnected');
  // Nodes are `unknown` after a leader election.
  const unknownNodes = members.filter(({ state }) => state === 'unknown').map(({ hostname }) => hostname);
  const electionFinding: SwarmFinding = {
    check: 'members',
    level: 'warning',
    saw: `the swarm has a new leader, which has no heartbeat from ${formatList(unknownNodes)} yet`,
    remediations: [{ description: 'check again in a moment' }],
  };
  const downFindings = downNodes.map(
    ({ id, hostname, state, manager }): SwarmFinding => ({
      check: 'members',
      level: 'trouble',
      saw: `${hostname} is ${state}: the swarm receives no heartbeats from the node`,
      effect: 'Its tasks run elsewhere if there is capacity. Its local data does not move with them.',
      remediations: [
        { description: 'start the server and Docker' },
        // Docker does not remove a manager until it is demoted.
        ...(manager
          ? [
              {
                description: 'or, if the node is permanently lost, remove it from the swarm',
                command: REMEDIATION_COMMANDS.demote(UNNAMED_CLUSTER, id),
              },
            ]
          : []),
        {
          description: manager ? '' : 'or, if the node is permanently lost, remove it from the swarm',
          command: REMEDIATION_COMMANDS.removeMember(UNNAMED_CLUSTER, id),
        },
      ],
    }),
  );
  return unknownNodes.length > 0 ? [...downFindings, electionFinding] : downFindings;
}

function checkQuorum({ members }: SwarmView): readonly SwarmFinding[] {
  const { n, reachable, margin } = raftOf(members);
  const workers = members.filter(({ role, state }) => role === 'worker' && state === 'ready');
  const managers = members.filter(({ manager }) => manager !== null);
  const unreachable = managers.filter(({ manager }) => manager?.reachability !== 'reachable');
  const promotions = n % 2 === 0 ? 1 : 2;
  const promote: readonly NetworkRemediation[] =
    workers.length >= promotions
      ? [
          {
            description: `promote ${plural(promotions, 'worker')} to manager`,
            command: REMEDIATION_COMMANDS.promote(UNNAMED_CLUSTER, hostnamesOf(workers.slice(0, promotions))),
          },
        ]
      : [];
  const follower = managers.find(({ manager }) => !manager?.leader);
  const demote: readonly NetworkRemediation[] =
    n % 2 === 0 && follower
      ? [
          {
            description: 'or demote one manager',
            command: REMEDIATION_COMMANDS.demote(UNNAMED_CLUSTER, follower.hostname),
          },
        ]
      : [];
  const outageEffect = 'the swarm cannot start, move or update tasks. Existing tasks keep running.';
  if (unreachable.length > 0 && margin <= 0)
    return [
      {
        check: 'quorum',
        level: 'trouble',
        saw: `the other managers cannot reach ${formatList(unreachable.map(({ hostname }) => hostname))}, and one more failure loses the quorum`,
        effect: `If another manager fails, ${outageEffect}`,
      },
    ];
  if (n === 1 && members.length > 1)
    return [
      {
        check: 'quorum',
        level: 'warning',
        saw: 'there is only one manager',
        effect: `If the manager fails, ${outageEffect} If its disk is lost, so is the swarm.`,
        remediations: promote,
      },
    ];
  if (n % 2 === 0)
    return [
      {
        check: 'quorum',
        level: 'warning',
        saw: `${n} managers tolerate no more failures than ${n - 1}`,
        effect:
          n === 2
            ? `If either manager fails, ${outageEffect}`
            : 'The extra manager adds a point of failure, but no fault tolerance.',
        remediations: [...promote, ...demote],
      },
    ];
  const tolerance =
    margin === 0 ? 'no manager failure is tolerated' : `the quorum tolerates the loss of ${margin} of ${n} managers`;
  return [
    { check: 'quorum', level: 'ok', saw: n === 1 ? 'single-node swarm' : `${tolerance}, ${reachable} are reachable` },
  ];
}

function checkEngineVersions({ members }: SwarmView): readonly SwarmFinding[] {
  const hostsByVersion = new Map<string, string[]>();
  for (const { engineVersion, hostname } of members)
    hostsByVersion.set(engineVersion, [...(hostsByVersion.get(engineVersion) ?? []), hostname]);
  const bugFindings = [...hostsByVersion.keys()].flatMap((version): readonly SwarmFinding[] => {
    const bug = engineBugOf(version);
    const affected = members.filter(
      (member) => member.engineVersion === version && (member.manager !== null || !bug?.isOfManagers),
    );
    if (!bug || affected.length === 0) return [];
    const message = `Docker ${version} on ${formatList(affected.map(({ hostname }) => hostname))} ${bug.description}`;
    return [
      {
        check: 'engine',
        level: 'warning',
        saw: message,
        remediations: [{ description: `upgrade Docker to ${bug.better ?? bug.until} or later, one server at a time` }],
      },
    ];
  });
  const versions = [...hostsByVersion].map(([version, hostnames]) => `${version} on ${formatList(hostnames)}`);
  const engines = members.map(({ hostname, engineVersion }) => ({ hostname, version: engineVersion }));
  return [
    ...bugFindings,
    ...describeUnmaintainedEngines(engines).map(
      (saw): SwarmFinding => ({
        check: 'engine',
        level: 'warning',
        saw,
        remediations: [{ description: UPGRADE_UNMAINTAINED_ENGINE }],
      }),
    ),
    ...networkRaceFindings(engines),
    hostsByVersion.size > 1
      ? {
          check: 'engine',
          level: 'warning',
          saw: `Docker versions differ: ${versions.join(', ')}`,
          remediations: [{ description: 'upgrade the older engines one server at a time, draining each first' }],
        }
      : { check: 'engine', level: 'ok', saw: `Docker ${[...hostsByVersion.keys()].join()} on all servers` },
    ...unknownInternalsFindings(engines),
  ];
}

/** Not a warning, because the operator has nothing to correct. */
function unknownInternalsFindings(engines: readonly { hostname: string; version: string }[]): readonly SwarmFinding[] {
  const names = engines.flatMap(({ hostname, version }) => (hasUnknownInternals(version) ? hostname : []));
  if (names.length === 0) return [];
  return [
    {
      check: 'engine',
      level: 'ok',
      saw: `Docker on ${formatList(names)} is newer than ${NEWEST_RECORDED_VERSION}, the last version whose network rules skep knows`,
      effect: 'A fault in those rules is only the notice NetworkFaultUnverified, until a request fails.',
    },
  ];
}

/**
 * moby/moby#51925. skep 0.9 installed 28.5.2, and servers that are added to its clusters must still get that, so this is not
 * among the bugs that refuse an installation.
 */
const NETWORK_RACE = { from: '28.0.0', until: '29.2.1' };

/** The advice is in `effect`, because a managed cluster gets no remediations for its nodes. */
function networkRaceFindings(engines: readonly { hostname: string; version: string }[]): readonly SwarmFinding[] {
  const names = engines.flatMap(({ hostname, version }) => (isInReleaseRange(NETWORK_RACE, version) ? hostname : []));
  if (names.length === 0) return [];
  return [
    {
      check: 'engine',
      level: 'warning',
      saw: `Docker on ${formatList(names)} probably has a race that can leave a restarted task without its network`,
      effect: `Docker ${DEFAULT_DOCKER_VERSION} and later have the fix. Upgrade skep's controller first, and then Docker. On a single server, that is an outage: see docs/guides/hosts.md#upgrade-to-docker-29.`,
    },
  ];
}
