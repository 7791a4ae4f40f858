import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { makeForecast } from '../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import type { EngineView } from '../../src/model/observed.ts';
import { IN_NONE, toldOf, worldOf } from '../support/hosts/hosts-told.ts';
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
const claim = { owner: 'you', cluster: 'theirs', pool: 'web', zone: 'default', hash: 'v1:0', since: 1 };

describe('a host that does not answer', () => {
  it('is left alone while the swarm hears of it', () => {
    const { steps, holds, says } = toldOf({ spec: WITH_SPARE, hosts: { w1: silent }, bad: ['w1'] });
    expect([steps, holds]).toEqual([[], []]);
    expect(says).toContain('waits: the engine of w1 does not answer (Connection timed out)');
  });

  it('is replaced by a spare once the swarm has called it down for long enough', () => {
    const story = { spec: WITH_SPARE, hosts: { w1: silent }, members: { w1: DOWN } };
    expect(toldOf(story).steps).toEqual([]);
    expect(toldOf({ ...story, bad: ['w1'] }).steps).toEqual(['take s1 into web', 'take w1 out of service']);
  });

  it('is threatened with its replacement only where one would come', () => {
    const story = { hosts: { w1: silent }, members: { w1: DOWN } };
    expect(toldOf({ ...story, spec: WITH_SPARE }).says).toContain('will be replaced unless it recovers by');
    const kept = aHostsSpec({ spares: ['s1'], more: '  health: {replace: false}' });
    for (const spec of [ALONE, kept])
      expect(toldOf({ ...story, spec }).says).toContain('and skep waits for recovery until');
  });

  it('serves on as a spare although the managers were too slow to say so: no other spare is taken', () => {
    const spec = aHostsSpec({ lines: ['w1'], spares: ['w2', 's1'], more: MORE });
    const { steps, holds, says } = toldOf({ spec, hosts: { w2: silent }, isSlow: true });
    expect([steps, holds]).toEqual([[], []]);
    expect(says).toContain('waits: w2 responds, or the managers report that it is in service');
  });

  it('was demoted, and leaves at once to come back as a manager when no other server can take its place', () => {
    const members = { m3: { role: 'worker', manager: null } } as const;
    expect(toldOf({ members }).steps).toEqual(['drain m3']);
    const others = aHostsSpec({ managers: ['m4'] });
    expect(toldOf({ spec: others, members }).steps).toEqual(['take m4 into managers']);
  });

  it.each([
    ['w1', 'web', DOWN],
    ['m2', 'managers', LOST],
  ])('and that nobody can replace, %s, is to be started by its people', (name, pool, member) => {
    const { steps, holds } = toldOf({
      spec: ALONE,
      hosts: { [name]: silent },
      members: { [name]: member },
      bad: [name],
    });
    expect([steps, holds]).toEqual([
      [],
      [
        `the swarm reports the node as down and the engine of ${name} does not answer (Connection timed out), and no standby host is available for ${pool} -> ${name} responds again: start it on site or at its provider; or add an entry with pool: ${pool} to spec.hosts.machines`,
      ],
    ]);
  });
});

it('nobody is told to remove a server of their own: its line can go', () => {
  const spec = aHostsSpec({ more: '  health: {unhealthyAfter: 1m, replace: false}' });
  const { holds } = toldOf({ spec, hosts: { w1: silent }, members: { w1: DOWN }, bad: ['w1'] });
  const way = 'start it on site or at its provider, or remove w1 from spec.hosts.machines';
  expect(holds).toEqual([expect.stringContaining(`${way}, or set health.replace: true`)]);
  const cut = toldOf({ spec, members: { w1: DOWN }, bad: ['w1'] }).holds;
  expect(cut).toEqual([
    expect.stringContaining(
      'restore the previous IP address if it changed, or open the port, or else restart Docker on the node, or remove',
    ),
  ]);
});

it('a host that does not answer is never taken into service: the next one is', () => {
  const story = { hosts: { w1: silent }, members: { w1: null } };
  expect(toldOf({ spec: WITH_SPARE, ...story }).steps).toEqual(['take s1 into web']);
  const { steps, holds } = toldOf({ spec: ALONE, ...story });
  expect([steps, holds]).toEqual([[], [expect.stringContaining('w1: it does not answer (Connection timed out)')]]);
});

it.each([
  ['m2', LOST, 'the other managers reach m2 at 10.0.0.11:2377'],
  ['w1', DOWN, 'w1 reaches a manager at 10.0.0.10:2377, 10.0.0.11:2377, 10.0.0.12:2377'],
])(
  'a host whose address changed, %s, answers and is cut off: the hold has the address to give back',
  (name, member, way) => {
    const { steps, holds } = toldOf({ spec: ALONE, members: { [name]: member }, bad: [name] });
    expect([steps, holds]).toEqual([
      [],
      [expect.stringContaining(`-> ${way}: restore the previous IP address if it changed, or open the port`)],
    ]);
  },
);

it('a manager that is cut off is described by what the others see, not by its own words', () => {
  const error = 'rpc error: code = Unknown desc = The swarm does not have a leader';
  const engine = { ...IN_NONE, swarm: 'active', nodeId: 'node-m2', isManager: true, error } as EngineView;
  const { of } = toldOf({ spec: ALONE, hosts: { m2: { engine } }, members: { m2: LOST } });
  expect(of.m2).toContain(
    'its engine is running, and the other managers cannot reach it: check the network between them',
  );
});

describe('a host that stays Down, since Docker missed its return', () => {
  it('is a manager that the others reach: nobody is sent to the network', () => {
    const m2 = { ...DOWN, manager: { leader: false, reachability: 'reachable' } } as const;
    const { of, holds } = toldOf({ spec: ALONE, members: { m2 }, bad: ['m2'] });
    expect(of.m2).toContain('the other managers can reach it: if the node stays Down, restart Docker on the node');
    expect(holds).toEqual([expect.stringContaining('-> m2 reconnects to the swarm: restart Docker on the node')]);
  });

  it('is a worker, which may as well be cut off: the restart comes second', () => {
    const { of, holds } = toldOf({ spec: ALONE, members: { w1: DOWN }, bad: ['w1'] });
    expect(of.w1).toContain('; if those ports are open, restart Docker on the node');
    expect(holds).toEqual([expect.stringContaining('or open the port, or else restart Docker on the node')]);
  });
});

describe('a host that comes back after its member was removed', () => {
  it('leaves at once, and is then taken as a new one', () => {
    expect(toldOf({ spec: ALONE, hosts: { w1: { engine: pending('w1') } }, members: { w1: null } }).steps).toEqual([
      'take w1 out of service',
    ]);
    expect(toldOf({ spec: ALONE, hosts: { w1: { engine: IN_NONE } }, members: { w1: null } }).steps).toEqual([
      'take w1 into web',
    ]);
  });

  it('and was a manager holds up nothing either', () => {
    const { steps, holds } = toldOf({
      spec: ALONE,
      hosts: { m3: { engine: pending('m3', true) } },
      members: { m3: null },
    });
    expect([steps, holds]).toEqual([['take m3 out of service'], []]);
  });

  it('but managers that are a majority of those they know may have a swarm of their own: nothing is done', () => {
    const hosts = { m2: { engine: pending('m2', true) }, m3: { engine: pending('m3', true) } };
    const { steps, holds } = toldOf({ spec: ALONE, hosts, members: { m2: null, m3: null } });
    expect([steps, holds]).toEqual([[], [expect.stringContaining('m2 reports that it is a swarm manager')]]);
  });

  it('stays out when it was taken out for looking bad, and the status says what takes it again', () => {
    const bench = { w1: { engine: IN_NONE, benchedAt: 1 } };
    expect(toldOf({ spec: ALONE, hosts: bench, members: { w1: null } }).holds).toEqual([
      '2 declared, 1 there; w1: previously taken out of service as unhealthy -> skep retry demo makes the host eligible again; or add an entry with pool: web to spec.hosts.machines',
    ]);
    const spare = { s1: { engine: IN_NONE, benchedAt: 1 } };
    const { says, notices } = toldOf({ spec: WITH_SPARE, hosts: spare });
    expect(says).toBe('Ready: everything is as declared.');
    expect(notices).toEqual([
      'skep excluded s1 because it appeared unhealthy, and will not reuse it automatically -> once the host is healthy: skep retry demo',
    ]);
  });
});

describe('a host that was reinstalled', () => {
  it('is a new one: the old member goes first', () => {
    const engine = { engine: IN_NONE };
    expect(toldOf({ spec: ALONE, hosts: { w1: engine }, members: { w1: DOWN } }).steps).toEqual(['remove member w1']);
    expect(toldOf({ spec: ALONE, hosts: { m2: engine }, members: { m2: LOST } }).steps).toEqual(['demote m2']);
  });

  it('and calls itself otherwise is not taken under a name that nobody declared', () => {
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

describe('a host of somebody else', () => {
  const elsewhere = { engine: { ...IN_NONE, swarm: 'active', nodeId: 'x' } as EngineView, managers: ['y'] };
  it.each([
    [
      'claimed for another cluster',
      { engine: IN_NONE, claim },
      'another skep (owner you) manages it as cluster theirs. If that skep is yours, in another directory or on another computer, stop it and run this one as skep run --owner you',
    ],
    ['in another swarm', elsewhere, 'it is in another swarm, and skep only adds servers that are not in a swarm'],
    [
      'a manager of another swarm whose keys are locked since it started again',
      { engine: { ...IN_NONE, swarm: 'locked' } as EngineView },
      'it is in a locked swarm, which cannot be identified until the server is unlocked: docker swarm unlock on w1',
    ],
    [
      'with containers that run',
      { engine: IN_NONE, containers: 2 },
      '2 containers run there, and skep only adds unused hosts',
    ],
  ])('%s: nothing is done to it, the status says why, and a spare serves in its place', (_, host, why) => {
    const { steps, holds } = toldOf({ spec: ALONE, hosts: { w1: host }, members: { w1: null } });
    expect([steps, holds]).toEqual([[], [expect.stringContaining(`2 declared, 1 there; w1: ${why}`)]]);
    expect(toldOf({ spec: WITH_SPARE, hosts: { w1: host }, members: { w1: null } }).steps).toEqual([
      'take s1 into web',
    ]);
  });

  it('that stands by and is not needed holds up nothing', () =>
    expect(toldOf({ spec: WITH_SPARE, hosts: { s1: { claim } } })).toMatchObject({
      says: 'Ready: everything is as declared.',
      others: [expect.stringContaining('host s1: another skep (owner you) manages it as cluster theirs')],
    }));
});

it('a swarm that nobody gave to skep: the plan of a document says so before anything is written', () => {
  const { declared, observed } = worldOf({ isTheirs: true });
  const facts = { owner: 'other', term: 1, writer: '0.4', listedAt: START, deletionsLastHour: 0, maxDeletions: 1 };
  const { holds, batches } = makeForecast(declared, observed, { ...facts, silentSince: null });
  expect(batches.flat().filter(({ kind }) => kind !== 'write-record')).toEqual([]);
  expect(holds[0]?.why).toContain(
    'm1: it is in a swarm that skep does not manage yet: to adopt that swarm unchanged, run skep adopt m1.example.com --name demo with a manager of that swarm',
  );
});

it('two lines that lead to one host: the other one is not touched for what that says', () => {
  const hosts = { w2: { hostname: 'w1', engine: { ...IN_NONE, swarm: 'active', nodeId: 'node-w1' } as EngineView } };
  const { steps, holds, says } = toldOf({ spec: WITH_SPARE, hosts, bad: ['w2'] });
  expect([steps, holds]).toEqual([[], []]);
  expect(says).toContain(
    "w2 does not answer (its entry in spec.hosts.machines points to w1, which has its own entry: correct this entry's ssh field)",
  );
});

it('a spare whose line leads to a host of the cluster is not that host', () => {
  const mine = { ...claim, owner: 'me', cluster: 'demo' };
  const { observed } = worldOf({ spec: WITH_SPARE, hosts: { s1: { hostname: 'w1', claim: mine } } });
  const view = observed.infrastructure.ok ? observed.infrastructure.value : null;
  expect(view?.machines.map(({ id }) => id)).not.toContain('s1');
  expect(view?.refused).toMatchObject([{ id: 's1', why: expect.stringContaining('points to w1') }]);
});

it('a swarm that is lost is told before what else is missing', () => {
  const adopted = { engine: IN_NONE, swarm: null, managers: [] };
  const joined = { ...adopted, claim: { ...claim, owner: 'me', cluster: 'demo' } };
  const { declared, observed } = worldOf({ hosts: { m1: adopted, m2: joined, m3: joined } });
  const facts = { owner: 'me', term: 1, writer: '0.4', listedAt: START, deletionsLastHour: 0, maxDeletions: 1 };
  const { holds } = planCluster(declared, { ...observed, swarm: ok(null) }, { ...facts, silentSince: null });
  expect(holds.map(({ reason }) => reason)).toEqual(['SwarmUnreachable', 'HostNeeded']);
});
