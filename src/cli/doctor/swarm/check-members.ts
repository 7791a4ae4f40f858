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
    saw: `the swarm has a new leader, which has not heard of ${listed(unsure)} yet`,
    cures: [{ to: 'look again in a moment' }],
  };
  const gone = away.map(
    ({ id, hostname, state, manager }): SwarmFinding => ({
      check: 'members',
      level: 'trouble',
      saw: `${hostname} is ${state}: the swarm does not hear of it`,
      effect: 'Its tasks run elsewhere, where there is room for them. Its data is not there.',
      cures: [
        { to: 'start it, and Docker on it' },
        // Docker does not remove a manager until it is demoted.
        ...(manager
          ? [{ to: 'or, if it is gone for good, take it off the list', type: REMEDIATION_COMMANDS.demote(id) }]
          : []),
        {
          to: manager ? '' : 'or, if it is gone for good, take it off the list',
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
            to: `make ${plural(wanted, 'worker')} a manager`,
            type: REMEDIATION_COMMANDS.promote(names(workers.slice(0, wanted))),
          },
        ]
      : [];
  const follower = managers.find(({ manager }) => !manager?.leader);
  const less: readonly NetworkRemediation[] =
    n % 2 === 0 && follower
      ? [{ to: 'or one manager a worker', type: REMEDIATION_COMMANDS.demote(follower.hostname) }]
      : [];
  const standStill = 'nothing is started, moved or updated any more. What runs goes on.';
  if (silent.length > 0 && margin <= 0)
    return [
      {
        check: 'quorum',
        level: 'trouble',
        saw: `${listed(silent.map(({ hostname }) => hostname))} is not reached by the other managers, and no other one may fail`,
        effect: `When one more fails, ${standStill}`,
      },
    ];
  if (n === 1 && all.length > 1)
    return [
      {
        check: 'quorum',
        level: 'warning',
        saw: 'there is only one manager',
        effect: `When it fails, ${standStill} When its disk is lost, so is the swarm.`,
        cures: more,
      },
    ];
  if (n % 2 === 0)
    return [
      {
        check: 'quorum',
        level: 'warning',
        saw: `${n} managers stand no more failures than ${n - 1}`,
        effect: n === 2 ? `When either fails, ${standStill}` : 'One more can fail, and nothing is gained by it.',
        cures: [...more, ...less],
      },
    ];
  const may = margin === 0 ? 'no manager may fail' : `${margin} of ${n} managers may fail`;
  return [
    { check: 'quorum', level: 'ok', saw: n === 1 ? 'one manager, on its own' : `${may}, ${reachable} are reached` },
  ];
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
        cures: [{ to: `upgrade it to ${harm.better ?? harm.until} or later, one server after the other` }],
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
          saw: `Docker differs: ${versions.join(', ')}`,
          cures: [{ to: 'upgrade the older ones, one server after the other, drained before' }],
        }
      : { check: 'engine', level: 'ok', saw: `Docker ${[...on.keys()].join()} on all servers` },
  ];
}
