import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { makeForecast } from '../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import type { EngineView } from '../../src/model/observed.ts';
import { IN_NONE, toldOf, worldOf } from '../support/hosts/hosts-status.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';
import { START } from '../support/planner/builders.ts';

const MORE = '  health: {unhealthyAfter: 1m, maxUnhealthy: 100%}';
const ALONE = aHostsSpec({ more: MORE });
const WITH_SPARE = aHostsSpec({ spares: ['s1'], more: MORE });

const silent = { engine: null, detail: 'Connection timed out', hostname: null };
const DOWN = { state: 'down' } as const;
const LOST = { state: 'down', manager: { leader: false, reachability: 'unreachable' } } as const;
/** As an engine says it whose member is gone from the list: for ever, and without an error. */
const pending = (name: string, isManager = false): EngineView =>
  ({ ...IN_NONE, swarm: 'pending', nodeId: `node-${name}`, isManager }) as EngineView;
const LOCKED: EngineView = { ...IN_NONE, swarm: 'locked' };
const claim = { owner: 'you', cluster: 'theirs', pool: 'web', zone: 'default', hash: 'v1:0', since: 1 };

describe('an unreachable host', () => {
  it('is left alone while the swarm reports it as ready', () => {
    const { steps, holds, says } = toldOf({ spec: WITH_SPARE, hosts: { w1: silent }, bad: ['w1'] });
    expect([steps, holds]).toEqual([[], []]);
    expect(says).toContain('waiting: the engine of w1 is unreachable (Connection timed out)');
  });

  it('is replaced by a spare once the swarm has reported it as down for long enough', () => {
    const story = { spec: WITH_SPARE, hosts: { w1: silent }, members: { w1: DOWN } };
    expect(toldOf(story).steps).toEqual([]);
    expect(toldOf({ ...story, bad: ['w1'] }).steps).toEqual(['add s1 to pool web', 'take w1 out of service']);
  });

  it('has a replacement deadline only if it would actually be replaced', () => {
    const story = { hosts: { w1: silent }, members: { w1: DOWN } };
    expect(toldOf({ ...story, spec: WITH_SPARE }).says).toContain('will be replaced unless it recovers by');
    const kept = aHostsSpec({ spares: ['s1'], more: '  health: {replace: false}' });
    for (const spec of [ALONE, kept])
      expect(toldOf({ ...story, spec }).says).toContain('and skep waits for recovery until');
  });

  it('remains the active spare when the managers respond too slowly, and no other spare is added', () => {
    const spec = aHostsSpec({ lines: ['w1'], spares: ['w2', 's1'], more: MORE });
    const { steps, holds, says } = toldOf({ spec, hosts: { w2: silent }, isSlow: true });
    expect([steps, holds]).toEqual([[], []]);
    expect(says).toContain('waiting: w2 responds, or the managers report that it is in service');
  });

  it('leaves the swarm to rejoin as a manager if it was demoted and no other server can replace it', () => {
    const members = { m3: { role: 'worker', manager: null } } as const;
    expect(toldOf({ members }).steps).toEqual(['drain m3']);
    const others = aHostsSpec({ managers: ['m4'] });
    expect(toldOf({ spec: others, members }).steps).toEqual(['add m4 to pool managers']);
  });

  it.each([
    ['w1', 'web', DOWN],
    ['m2', 'managers', LOST],
  ])('must be started by its operators if nothing can replace it: %s', (name, pool, member) => {
    const { steps, holds } = toldOf({
      spec: ALONE,
      hosts: { [name]: silent },
      members: { [name]: member },
      bad: [name],
    });
    expect([steps, holds]).toEqual([
      [],
      [
        `the swarm reports the node as down and the engine of ${name} is unreachable (Connection timed out), and no standby host is available for ${pool} -> start ${name} on site or at its provider; or add an entry with pool: ${pool} to spec.hosts.machines`,
      ],
    ]);
  });
});

it("the advice for an operator's own server is to remove its entry, never to delete the server", () => {
  const spec = aHostsSpec({ more: '  health: {unhealthyAfter: 1m, replace: false}' });
  const { holds } = toldOf({ spec, hosts: { w1: silent }, members: { w1: DOWN }, bad: ['w1'] });
  const way = 'start w1 on site or at its provider, or remove w1 from spec.hosts.machines';
  expect(holds).toEqual([expect.stringContaining(`${way}, or set health.replace: true`)]);
  const cut = toldOf({ spec, members: { w1: DOWN }, bad: ['w1'] }).holds;
  expect(cut).toEqual([
    expect.stringContaining(
      'restore the previous IP address if it changed, or open the port, or else restart Docker on the node, or remove',
    ),
  ]);
});

it('an unreachable host is never put into service, and the next one is used instead', () => {
  const story = { hosts: { w1: silent }, members: { w1: null } };
  expect(toldOf({ spec: WITH_SPARE, ...story }).steps).toEqual(['add s1 to pool web']);
  const { steps, holds } = toldOf({ spec: ALONE, ...story });
  expect([steps, holds]).toEqual([[], [expect.stringContaining('w1: it is unreachable (Connection timed out)')]]);
});

it.each([
  ['m2', LOST, 'the other managers reach m2 at 10.0.0.11:2377'],
  ['w1', DOWN, 'w1 reaches a manager at 10.0.0.10:2377, 10.0.0.11:2377, 10.0.0.12:2377'],
])(
  'a host whose IP address changed (%s) is reachable but partitioned, and the hold names the address to restore',
  (name, member, way) => {
    const { steps, holds } = toldOf({ spec: ALONE, members: { [name]: member }, bad: [name] });
    expect([steps, holds]).toEqual([
      [],
      [expect.stringContaining(`-> ${way}: restore the previous IP address if it changed, or open the port`)],
    ]);
  },
);

it('a partitioned manager is described by what the other managers see, not by its own error', () => {
  const error = 'rpc error: code = Unknown desc = The swarm does not have a leader';
  const engine = { ...IN_NONE, swarm: 'active', nodeId: 'node-m2', isManager: true, error } as EngineView;
  const { of } = toldOf({ spec: ALONE, hosts: { m2: { engine } }, members: { m2: LOST } });
  expect(of.m2).toContain(
    'its engine is running, and the other managers cannot reach it: check the network between them',
  );
});

describe('a host that stays Down because Docker missed its return', () => {
  it('gets no network advice if it is a manager that the others can reach', () => {
    const m2 = { ...DOWN, manager: { leader: false, reachability: 'reachable' } } as const;
    const { of, holds } = toldOf({ spec: ALONE, members: { m2 }, bad: ['m2'] });
    expect(of.m2).toContain('the other managers can reach it: if the node stays Down, restart Docker on the node');
    expect(holds).toEqual([expect.stringContaining('-> m2 reconnects to the swarm: restart Docker on the node')]);
  });

  it('gets network advice first and restart advice second if it is a worker', () => {
    const { of, holds } = toldOf({ spec: ALONE, members: { w1: DOWN }, bad: ['w1'] });
    expect(of.w1).toContain('; if those ports are open, restart Docker on the node');
    expect(holds).toEqual([expect.stringContaining('or open the port, or else restart Docker on the node')]);
  });
});

describe('a host that returns after its node was removed from the swarm', () => {
  it('leaves the swarm immediately, and is then added as a new node', () => {
    expect(toldOf({ spec: ALONE, hosts: { w1: { engine: pending('w1') } }, members: { w1: null } }).steps).toEqual([
      'take w1 out of service',
    ]);
    expect(toldOf({ spec: ALONE, hosts: { w1: { engine: IN_NONE } }, members: { w1: null } }).steps).toEqual([
      'add w1 to pool web',
    ]);
  });

  it('leaves with its old volumes if it is a worker that stayed active through a partition', () => {
    const story = (w1: object) => ({ spec: ALONE, hosts: { w1: { volumes: ['db'], ...w1 } }, members: { w1: null } });
    expect(toldOf(story({ benchedAt: 2 })).steps).toEqual(['take w1 out of service']);
    // A manager may not list a node yet that has just joined.
    const rejoined = { ...IN_NONE, swarm: 'active', nodeId: 'new-node' };
    for (const w1 of [{}, { benchedAt: 2, engine: rejoined }])
      expect(toldOf(story(w1)).steps).not.toContain('take w1 out of service');
  });

  it('blocks nothing even if it was a manager', () => {
    const { steps, holds } = toldOf({
      spec: ALONE,
      hosts: { m3: { engine: pending('m3', true) } },
      members: { m3: null },
    });
    expect([steps, holds]).toEqual([['take m3 out of service'], []]);
  });

  it('is left alone if the returning managers form a majority and may run their own swarm', () => {
    const hosts = { m2: { engine: pending('m2', true) }, m3: { engine: pending('m3', true) } };
    const { steps, holds } = toldOf({ spec: ALONE, hosts, members: { m2: null, m3: null } });
    expect([steps, holds]).toEqual([[], [expect.stringContaining('m2 reports that it is a swarm manager')]]);
  });

  it.each([
    ['has an entry', WITH_SPARE, {}],
    ['has no entry', ALONE, { isRemoved: true }],
  ] as const)('is released with its old volumes after docker swarm leave, if it %s', (_, spec, entry) => {
    const own = { ...claim, owner: 'me', cluster: 'demo', pool: 'managers' };
    const s1 = { ...entry, engine: IN_NONE, benchedAt: 2, volumes: ['shop_db'] };
    const { steps, holds } = toldOf({ spec, hosts: { s1: { ...s1, claim: own } } });
    expect([steps, holds]).toEqual([['take s1 out of service'], []]);
    expect(toldOf({ spec, hosts: { s1 } }).says).toBe('Ready: everything is as declared.');
  });

  it.each([
    ['it was not removed as unreachable', { hosts: { w1: { engine: IN_NONE } }, members: { w1: null } }],
    ['the swarm still lists it', { hosts: { w1: { engine: IN_NONE, benchedAt: 2 } }, members: { w1: DOWN } }],
    ['no manager has responded', { hosts: { w1: { engine: IN_NONE, benchedAt: 2 } }, isSlow: true }],
    ['its engine is locked', { hosts: { w1: { engine: LOCKED, benchedAt: 2 } }, members: { w1: null } }],
  ] as const)('is not released with its volumes because of its claim, if %s', (_, story) => {
    const own = { ...claim, owner: 'me', cluster: 'demo' };
    const w1 = { ...story.hosts.w1, claim: own, volumes: ['shop_db'] };
    expect(toldOf({ ...story, spec: ALONE, hosts: { w1 } }).steps).not.toContain('take w1 out of service');
  });

  it('stays excluded if it was removed as unhealthy, and the status shows how to reuse it', () => {
    const harness = { w1: { engine: IN_NONE, benchedAt: 1 } };
    expect(toldOf({ spec: ALONE, hosts: harness, members: { w1: null } }).holds).toEqual([
      '2 declared, 1 present; w1: previously taken out of service as unhealthy -> skep retry demo --nodes makes the host eligible again; or add an entry with pool: web to spec.hosts.machines',
    ]);
    const spare = { s1: { engine: IN_NONE, benchedAt: 1 } };
    const { says, notices } = toldOf({ spec: WITH_SPARE, hosts: spare });
    expect(says).toBe('Ready: everything is as declared.');
    expect(notices).toEqual([
      'skep excluded s1 because it appeared unhealthy, and will not reuse it automatically -> once the host is healthy: skep retry demo --nodes',
    ]);
  });
});

describe('a reinstalled host', () => {
  it('is treated as new, after its old node is removed', () => {
    const engine = { engine: IN_NONE };
    expect(toldOf({ spec: ALONE, hosts: { w1: engine }, members: { w1: DOWN } }).steps).toEqual([
      'remove swarm node w1',
    ]);
    expect(toldOf({ spec: ALONE, hosts: { m2: engine }, members: { m2: LOST } }).steps).toEqual(['demote m2']);
  });

  it('is not added under an undeclared host name', () => {
    const { steps, holds } = toldOf({
      spec: ALONE,
      hosts: { w1: { engine: IN_NONE, hostname: 'debian' } },
      members: { w1: null },
    });
    expect([steps, holds]).toEqual([
      [],
      [
        expect.stringContaining(
          'w1: its host name is debian: use that name in spec.hosts.machines, or run on the server: hostnamectl set-hostname w1',
        ),
      ],
    ]);
  });
});

describe('a host owned by someone else', () => {
  const elsewhere = { engine: { ...IN_NONE, swarm: 'active', nodeId: 'x' } as EngineView, managers: ['y'] };
  it.each([
    [
      'claimed for another cluster',
      { engine: IN_NONE, claim },
      'another skep (owner you) manages it as cluster theirs -> if that skep is yours, in another directory or on another computer, stop it and run this one as skep run --owner you',
    ],
    ['in another swarm', elsewhere, 'it is in another swarm, and skep only adds servers that are not in a swarm'],
    [
      'a manager of another swarm that is locked after a restart',
      { engine: { ...IN_NONE, swarm: 'locked' } as EngineView },
      'it is in a locked swarm, which cannot be identified until the server is unlocked: docker swarm unlock on w1',
    ],
    [
      'with running containers',
      { engine: IN_NONE, containers: 2 },
      '2 containers are running on the host, and skep only adds unused hosts',
    ],
  ])('%s: is left alone, the status gives the reason, and a spare is used instead', (_, host, why) => {
    const { steps, holds } = toldOf({ spec: ALONE, hosts: { w1: host }, members: { w1: null } });
    expect([steps, holds]).toEqual([[], [expect.stringContaining(`2 declared, 1 present; w1: ${why}`)]]);
    expect(toldOf({ spec: WITH_SPARE, hosts: { w1: host }, members: { w1: null } }).steps).toEqual([
      'add s1 to pool web',
    ]);
  });

  it('blocks nothing if it is an unneeded spare', () =>
    expect(toldOf({ spec: WITH_SPARE, hosts: { s1: { claim } } })).toMatchObject({
      says: 'Ready: everything is as declared.',
      others: [expect.stringContaining('host s1: another skep (owner you) manages it as cluster theirs')],
    }));
});

it('the plan reports a swarm that was not adopted before anything is written', () => {
  const { declared, observed } = worldOf({ isPreexisting: true });
  const facts = { owner: 'other', term: 1, writer: '0.4', listedAt: START, deletionsLastHour: 0, maxDeletions: 1 };
  const { holds, batches } = makeForecast(declared, observed, { ...facts, unreachableSince: null });
  expect(batches.flat().filter(({ kind }) => kind !== 'write-record')).toEqual([]);
  expect(holds[0]?.why).toContain('m1, m2, m3: it is in a swarm that skep does not manage yet');
  expect(holds[0]?.nextSteps[0]?.command).toBe('skep adopt m1.example.com --name demo');
});

it('when two entries point to one host, the second host is not changed based on the first', () => {
  const hosts = { w2: { hostname: 'w1', engine: { ...IN_NONE, swarm: 'active', nodeId: 'node-w1' } as EngineView } };
  const { steps, holds, says } = toldOf({ spec: WITH_SPARE, hosts, bad: ['w2'] });
  expect([steps, holds]).toEqual([[], []]);
  expect(says).toContain(
    "w2 is unreachable (its entry in spec.hosts.machines points to w1, which has its own entry: correct this entry's ssh field)",
  );
});

it('a spare whose entry points to a cluster host is not mistaken for that host', () => {
  const mine = { ...claim, owner: 'me', cluster: 'demo' };
  const { observed } = worldOf({ spec: WITH_SPARE, hosts: { s1: { hostname: 'w1', claim: mine } } });
  const view = observed.infrastructure.ok ? observed.infrastructure.value : null;
  expect(view?.machines.map(({ id }) => id)).not.toContain('s1');
  expect(view?.refused).toMatchObject([{ id: 's1', why: expect.stringContaining('points to w1') }]);
});

it('a lost swarm is reported before missing hosts', () => {
  const adopted = { engine: IN_NONE, swarm: null, managers: [] };
  const joined = { ...adopted, claim: { ...claim, owner: 'me', cluster: 'demo' } };
  const { declared, observed } = worldOf({ hosts: { m1: adopted, m2: joined, m3: joined } });
  const facts = { owner: 'me', term: 1, writer: '0.4', listedAt: START, deletionsLastHour: 0, maxDeletions: 1 };
  const { holds } = planCluster(declared, { ...observed, swarm: ok(null) }, { ...facts, unreachableSince: null });
  expect(holds.map(({ reason }) => reason)).toEqual(['SwarmUnreachable', 'HostNeeded']);
});
