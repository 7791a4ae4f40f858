import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { listed } from '../../../model/network/detect-faults.ts';
import type { NetworkRemediation } from '../../../model/network/remediations.ts';
import { engineBugOf } from '../../../model/swarm/engine-bugs.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { plural } from '../../../report/words.ts';
import type { SwarmFinding } from './finding.ts';

/** Checks node availability, manager fault tolerance and engine versions. */
export const checkMembers = (swarm: SwarmView): readonly SwarmFinding[] => [
  ...checkNodeStates(swarm),
  ...checkQuorum(swarm),
  ...checkEngineVersions(swarm),
];

const names = (some: readonly Member[]): string => some.map(({ hostname }) => hostname).join(' ');

function checkNodeStates({ members: all }: SwarmView): readonly SwarmFinding[] {
  const away = all.filter(({ state }) => state === 'down' || state === 'disconnected');
  // Nodes are `unknown` after a leader election.
  const unsure = all.filter(({ state }) => state === 'unknown').map(({ hostname }) => hostname);
  const waits: SwarmFinding = {
    check: 'members',
    level: 'warning',
    saw: `the swarm has a new leader, which has no heartbeat from ${listed(unsure)} yet`,
    cures: [{ to: 'check again in a moment' }],
  };
  const gone = away.map(
    ({ id, hostname, state, manager }): SwarmFinding => ({
      check: 'members',
      level: 'trouble',
      saw: `${hostname} is ${state}: the swarm receives no heartbeats from the node`,
      effect: 'Its tasks run elsewhere if there is capacity. Its local data does not move with them.',
      cures: [
        { to: 'start the server and Docker' },
        // Docker does not remove a manager until it is demoted.
        ...(manager
          ? [
              {
                to: 'or, if the node is permanently lost, remove it from the swarm',
                type: REMEDIATION_COMMANDS.demote(id),
              },
            ]
          : []),
        {
          to: manager ? '' : 'or, if the node is permanently lost, remove it from the swarm',
          type: REMEDIATION_COMMANDS.removeMember(id),
        },
      ],
    }),
  );
  return unsure.length > 0 ? [...gone, waits] : gone;
}

function checkQuorum({ members: all }: SwarmView): readonly SwarmFinding[] {
  const { n, reachable, margin } = raftOf(all);
  const workers = all.filter(({ role, state }) => role === 'worker' && state === 'ready');
  const managers = all.filter(({ manager }) => manager !== null);
  const silent = managers.filter(({ manager }) => manager?.reachability !== 'reachable');
  const wanted = n % 2 === 0 ? 1 : 2;
  const more: readonly NetworkRemediation[] =
    workers.length >= wanted
      ? [
          {
            to: `promote ${plural(wanted, 'worker')} to manager`,
            type: REMEDIATION_COMMANDS.promote(names(workers.slice(0, wanted))),
          },
        ]
      : [];
  const follower = managers.find(({ manager }) => !manager?.leader);
  const less: readonly NetworkRemediation[] =
    n % 2 === 0 && follower
      ? [{ to: 'or demote one manager', type: REMEDIATION_COMMANDS.demote(follower.hostname) }]
      : [];
  const standStill = 'the swarm cannot start, move or update tasks. Existing tasks keep running.';
  if (silent.length > 0 && margin <= 0)
    return [
      {
        check: 'quorum',
        level: 'trouble',
        saw: `the other managers cannot reach ${listed(silent.map(({ hostname }) => hostname))}, and one more failure loses the quorum`,
        effect: `If another manager fails, ${standStill}`,
      },
    ];
  if (n === 1 && all.length > 1)
    return [
      {
        check: 'quorum',
        level: 'warning',
        saw: 'there is only one manager',
        effect: `If the manager fails, ${standStill} If its disk is lost, so is the swarm.`,
        cures: more,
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
            ? `If either manager fails, ${standStill}`
            : 'The extra manager adds a point of failure, but no fault tolerance.',
        cures: [...more, ...less],
      },
    ];
  const may =
    margin === 0 ? 'no manager failure is tolerated' : `the quorum tolerates the loss of ${margin} of ${n} managers`;
  return [{ check: 'quorum', level: 'ok', saw: n === 1 ? 'single-node swarm' : `${may}, ${reachable} are reachable` }];
}

function checkEngineVersions({ members: all }: SwarmView): readonly SwarmFinding[] {
  const on = new Map<string, string[]>();
  for (const { engineVersion, hostname } of all) on.set(engineVersion, [...(on.get(engineVersion) ?? []), hostname]);
  const harmful = [...on.keys()].flatMap((version): readonly SwarmFinding[] => {
    const harm = engineBugOf(version);
    const having = all.filter((one) => one.engineVersion === version && (one.manager !== null || !harm?.isOfManagers));
    if (!harm || having.length === 0) return [];
    const saw = `Docker ${version} on ${listed(having.map(({ hostname }) => hostname))} ${harm.what}`;
    return [
      {
        check: 'engine',
        level: 'warning',
        saw,
        cures: [{ to: `upgrade Docker to ${harm.better ?? harm.until} or later, one server at a time` }],
      },
    ];
  });
  const versions = [...on].map(([version, hostnames]) => `${version} on ${listed(hostnames)}`);
  return [
    ...harmful,
    on.size > 1
      ? {
          check: 'engine',
          level: 'warning',
          saw: `Docker versions differ: ${versions.join(', ')}`,
          cures: [{ to: 'upgrade the older engines one server at a time, draining each first' }],
        }
      : { check: 'engine', level: 'ok', saw: `Docker ${[...on.keys()].join()} on all servers` },
  ];
}
