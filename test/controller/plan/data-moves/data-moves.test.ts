import { describe, expect, it } from 'vitest';
import { replacementWarnings } from '../../../../src/controller/plan/recovery/moving-data.ts';
import { parseFile } from '../../../../src/model/cluster-spec/parse.ts';
import { addressDigestOf, type RolloutMove } from '../../../../src/model/data/move.ts';
import { packCopies, type VolumeCopy } from '../../../../src/model/data/volumes.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aSpec, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';
import {
  BACKUPS,
  COPIED,
  decide,
  MINUTE,
  VOLUME,
  W1,
  W2,
  withDatabase,
  withMove,
  withRecord,
  withSwarm,
} from '../moves/move-world.ts';

const SETTLED = { startedAt: 0, state: 'well', since: 0, weak: [] } as const;
const CLOSED = { maintenance: { windows: [{ start: '0 0 29 2 *', duration: '1m' }] } };

const AWS = {
  region: 'eu-west-3',
  image: { id: 'ami-0123456789abcdef0' },
  agent: { source: 'https://example.com/skep-agent-0.12.0-linux-x64.tgz', sha256: 'f'.repeat(64) },
};
const onAws = (aws: object = {}, machine: object = {}) => ({
  provider: 'aws',
  engine: { version: '29.8' },
  aws: { ...AWS, ...aws },
  managers: { count: 1, machine: { instanceType: 't3.medium' } },
  workers: [{ name: 'web', count: 1, machine: { instanceType: 't3.medium', ...machine } }],
});

/** The first worker is outdated, and has the database. A second one is its replacement. */
function aRollout(workers: 1 | 2, spec: object = {}, service: Partial<ServiceView> = {}): Situation {
  const declared = {
    ...BACKUPS,
    rollout: { moveData: true },
    stacks: [{ name: 'shop', compose: ['shop.yaml'] }],
    ...spec,
  };
  const rollout = { ...SETTLED, ...(workers === 2 && { surgeFor: W1 as never }) };
  const world = aSituation({ managers: 1, web: workers }, { workers: { web: 1 }, spec: declared }, { rollout });
  return withMachine(withDatabase(world, W1, service), W1, { hash: 'v1:old' });
}
const withIntent = (world: Situation, kind: Intent['kind'], more: Partial<Intent> = {}): Situation =>
  withRecord(world, { intents: [{ id: kind, kind, by: 'ada', at: START, reason: null, until: null, ...more }] });
function withAttempt(world: Situation, over: Partial<RolloutMove> = {}): Situation {
  const hash = aDesired().pools[0].machineHash;
  const attempt = { volumes: ['rows'], from: W1, to: W2, hash, at: START, retriedAt: 0, cancellations: 0, ...over };
  return withRecord(world, { rollout: { ...SETTLED, ...world.record.rollout, moves: [attempt] } });
}
const withService = (world: Situation, service: ServiceView): Situation =>
  withSwarm(world, {
    services: [...world.swarm.services, service],
    tasks: [...world.swarm.tasks, aTask(service.name, `n-${W1}`)],
  });
/** A write of the record defers a launch. */
const settled = (world: Situation) => decide(decide(decide(world).next).next);
const moveIn = (world: Situation) => decide(world).record.backups?.move;

describe('an outdated node with data', () => {
  it('S42: gets one extra node and a move only with moveData', () => {
    expect(settled(aRollout(1))).toMatchObject({ steps: [{ kind: 'grow-pool', count: 2 }], holds: [] });
    const { record, steps } = decide(aRollout(2));
    expect([record.backups?.move, record.rollout?.moves, steps]).toMatchObject([
      { from: W1, to: W2, limitMs: 5 * MINUTE },
      [{ volumes: ['rows'] }],
      [],
    ]);
    expect([settled(aRollout(1, { rollout: {} })).steps, moveIn(aRollout(2, { rollout: {} }))]).toEqual([
      [],
      undefined,
    ]);
  });

  it('lists what is missing without moveData, and says to upgrade the pipelines first', () => {
    expect(settled(aRollout(1, { rollout: {}, backups: undefined })).holds[0]?.nextSteps?.slice(0, 2)).toMatchObject([
      { command: 'skep backup demo --to REPOSITORY' },
      {
        command: 'skep update demo --set spec.rollout.moveData=true',
        text: expect.stringContaining('every pipeline and clone'),
      },
    ]);
  });

  it('S42: is not moved outside a window, and no node is moved for a lower count', () => {
    expect(moveIn(aRollout(2, CLOSED))).toBeUndefined();
    expect(moveIn(withIntent(aRollout(2, CLOSED), 'rollout'))).toMatchObject({ phase: 'copy' });
    expect(moveIn(withMachine(aRollout(2), W1, { hash: aDesired().pools[0].machineHash }))).toBeUndefined();
  });

  it('pins an unpinned service to the node before any move starts', () => {
    const labels = { [STACK_LABEL]: 'shop', 'skep.backup': 'none' };
    const world = withService(aRollout(2), aService('shop_web', { localData: ['files'], labels }));
    expect(decide(world).steps).toContainEqual(expect.objectContaining({ name: 'shop_web', to: { home: W1 } }));
    expect(moveIn(world)).toBeUndefined();
  });

  it('S42: moves no other group until the previous one is verified', () => {
    const web = aService('shop_web', {
      localData: ['files'],
      constraints: [`node.hostname==${W1}`],
      labels: { [STACK_LABEL]: 'shop', 'skep.backup': 'none' },
    });
    const world = withService(withAttempt(withDatabase(aRollout(2), W2)), web);
    const current = { source: 'rows', disk: { node: W2 }, users: ['shop_db'] };
    const moveWith = (over: Partial<VolumeCopy>) =>
      moveIn(
        withRecord(world, {
          data: packCopies([current, { ...current, disk: { node: W1 }, mark: 'emptied', ...over }]),
        }),
      );
    expect(moveWith({ unverified: { at: START, since: START, tasks: '' } })).toBeUndefined();
    expect(moveWith({})).toMatchObject({ service: 'shop_web', to: W2 });
  });

  it('goes after the nodes without data', () =>
    expect(settled(withMachine(aRollout(1), 'demo-managers-0001', { hash: 'v1:old' }))).toMatchObject({
      steps: [{ kind: 'grow-pool', pool: 'managers' }],
      holds: [],
    }));

  const oldAgent = { 'v1:old': { agent: { source: 'https://example.com/skep-agent-0.9.0-linux-x64.tgz' } } };
  it.each<[string, () => Situation]>([
    ['no spec.backups', () => aRollout(1, { backups: undefined })],
    ['maxSurge: 0', () => aRollout(1, { rollout: { moveData: true, maxSurge: 0, maxUnavailable: 1 } })],
    ['stores data in /srv', () => aRollout(1, {}, { localData: ['rows', '/srv'] })],
    ['uses old', () => withMachine(aRollout(1), W1, { localData: [VOLUME, { kind: 'volume', name: 'old' }] })],
    [
      'container tool',
      () => withMachine(aRollout(1), W1, { localData: [VOLUME, { kind: 'container', name: 'tool' }] }),
    ],
    ['does not deploy shop_db', () => aRollout(1, {}, { labels: { [STACK_LABEL]: 'other' } })],
    ['have no replicas', () => aRollout(1, {}, { replicas: 0 })],
    [
      'no backup covers files',
      () => withService(aRollout(1), aService('shop_web', { localData: ['files'], labels: { [STACK_LABEL]: 'shop' } })),
    ],
    ['empty database', () => withService(aRollout(1), aService('other', { volatileDirectory: '/var/lib/mysql' }))],
    ['could not run on any node', () => withService(aRollout(1), aService('once', { restart: 'none' }))],
    ['agent 0.9.0 is too old', () => withRecord(aRollout(1), { hashInputs: oldAgent })],
    [
      'AccessDenied',
      () =>
        withMachine(aRollout(1), W1, {
          instance: { state: 'running', protection: { state: 'off', error: 'AccessDenied' } },
        }),
    ],
    ['not good', () => withDatabase(aRollout(1), W1, {}, { failed: { at: START, why: 'no space', count: 1 } })],
  ])('gets no extra node, and says why: %s', (why, world) =>
    expect(settled(world())).toMatchObject({
      steps: [],
      holds: [{ reason: 'LocalDataHeld', why: expect.stringContaining(why) }],
    }),
  );

  it('is not moved to a Spot Instance', () =>
    expect(settled(aRollout(1, onAws({}, { spot: true }))).holds).toMatchObject([
      { reason: 'LocalDataHeld', why: expect.stringContaining('are Spot Instances') },
    ]));

  it('gives up a destination with another architecture, and launches no other', () => {
    const { steps, record } = decide(withMember(aRollout(2), W2, { platform: { os: 'linux', arch: 'aarch64' } }));
    expect(steps).toMatchObject([{ hostname: W2, availability: 'drain' }]);
    expect(settled({ ...aRollout(1), record })).toMatchObject({
      steps: [],
      holds: [{ reason: 'ReplacementHeld', why: expect.stringContaining('aarch64') }],
    });
  });

  it('S42: has one move for each machine spec and retry, and gives way three times at most', () => {
    const starts = (over: Partial<RolloutMove>, world = aRollout(2)) => moveIn(withAttempt(world, over)) !== undefined;
    const postponed = { why: 'a release', isPostponed: true } as const;
    expect([{}, { why: 'failed' }, { ...postponed, cancellations: 3 }].map((over) => starts(over))).toEqual([
      false,
      false,
      false,
    ]);
    expect([{ hash: 'v1:other' }, { ...postponed, cancellations: 2 }].map((over) => starts(over))).toEqual([
      true,
      true,
    ]);
    expect(starts({}, withIntent(aRollout(2), 'retry', { subject: 'rollout' }))).toBe(true);
    expect(decide(withRecord(withAttempt(aRollout(1)), { specHash: 'earlier' })).record.rollout?.moves).toHaveLength(1);
  });
});

describe("a rollout's move", () => {
  const copying = (world: Situation) => withMove(withAttempt(world), { rollout: { lastRequest: 0 } });
  const afterRound = (world: Situation) => decide(copying(world), { data: COPIED }).record;
  const job = aService('shop_cron', { mode: 'replicated-job', localData: ['rows'], labels: { [STACK_LABEL]: 'shop' } });

  it.each<[string, () => Situation]>([
    ['a closed window', () => aRollout(2, CLOSED)],
    ['a running job', () => withService(aRollout(2), job)],
    ['a waiting restore', () => withIntent(aRollout(2), 'restore', { service: 'shop_db' })],
  ])('S42: gives way to %s before it stops the service', (_, world) =>
    expect(afterRound(world())).toMatchObject({
      backups: { move: { phase: 'tidy' } },
      rollout: { moves: [{ isPostponed: true, cancellations: 1 }] },
    }),
  );

  it('S44: is canceled once its work has been unobservable for ten minutes', () => {
    const helper = { ok: false, problem: { kind: 'unreachable', what: W2, detail: 'no login' } } as const;
    const data = { ...COPIED, helper };
    const { next } = decide(copying(aRollout(2)), { data });
    const phaseAfter = (minutes: number) =>
      decide(next, { data, now: START + minutes * 60_000 }).record.backups?.move?.phase;
    expect([phaseAfter(9), phaseAfter(10)]).toEqual(['bring', 'tidy']);
  });

  it('stops the service only while all members are known', () => {
    const worlds = [aRollout(2), withMember(aRollout(2), W2, { state: 'unknown' })];
    expect(worlds.map((world) => afterRound(world).backups?.move?.phase)).toEqual(['stop', 'bring']);
  });

  it('does not stop the service if its image could not be checked', () => {
    const world = copying(aRollout(2));
    const id =
      decide(world, { data: { ...COPIED, imageCheck: null } }).steps.find((step) => step.kind === 'pull-images')?.check
        .id ?? '';
    const failures = [{ service: 'shop_db', hostname: W2, problem: 'no route', isUnknown: true }] as const;
    expect(decide(world, { data: { ...COPIED, imageCheck: { id, failures } } }).record.backups?.move?.phase).toBe(
      'tidy',
    );
  });

  it("does not swallow an operator's earlier request that arrives after its start", () => {
    const world = withIntent(decide(aRollout(2)).next, 'move', { service: 'other', to: W2, at: START - 1_000 });
    expect(decide(world).record.intents).toHaveLength(1);
  });

  it('is named by a recovery that would remove one of its nodes', () => {
    expect(replacementWarnings(decide(aRollout(2)).record, [W1])).toEqual([
      expect.stringMatching(`start ${W1} instead.*rows on ${W1}`),
    ]);
    expect(replacementWarnings({ ...decide(aRollout(2)).record, rollout: null }, [W1])).toEqual([]);
  });
});

it('the last source is drained only after its address is confirmed, if a port is published', () => {
  const emptied = (ports: readonly string[], spec: object = {}) =>
    withMachine(withAttempt(withDatabase(aRollout(2, spec), W2, { ports })), W1, { localData: [] });
  const change = addressDigestOf({ from: W1 });
  const drained = { steps: [{ hostname: W1, availability: 'drain' }] };
  expect(settled(emptied(['80/tcp']))).toMatchObject({ steps: [], holds: [{ reason: 'ReplacementHeld', change }] });
  expect(settled(withIntent(emptied(['80/tcp']), 'confirm-change', { change }))).toMatchObject(drained);
  expect(settled(emptied([]))).toMatchObject(drained);
  expect(settled(emptied(['80/tcp'], onAws())).holds).toMatchObject([{ change }]);
  expect(settled(emptied(['80/tcp'], onAws({ balancer: {} }))).holds).toEqual([]);
});

it('a demoted source that the new leader lists as down keeps its address while its engine responds', () => {
  const [old, next] = ['demo-managers-0002', 'demo-managers-0001'];
  const cluster = aSituation({ managers: 2 }, { managers: 1, spec: { ...BACKUPS, rollout: { moveData: true } } });
  const moved = withAttempt(withDatabase(cluster, next, { ports: ['80/tcp'] }), { from: old, to: next });
  const { engine } = moved.machines.find(({ id }) => id === old) ?? {};
  const world = withMachine(withMember(moved, old, { role: 'worker', manager: null, state: 'down' }), old, {
    hash: 'v1:old',
    localData: [],
    engine: engine ? { ...engine, isManager: false } : null,
  });
  const change = addressDigestOf({ from: old });
  const removed = { steps: [{ kind: 'remove-machine', machine: old }] };
  expect(settled(world)).toMatchObject({ steps: [], holds: [{ change }] });
  expect(settled(withIntent(world, 'confirm-change', { change }))).toMatchObject(removed);
  expect(settled(withMachine(world, old, { engine: null, state: 'stopped' }))).toMatchObject(removed);
});

describe('rollout.moveData', () => {
  it('S14: adds nothing to a spec that omits it, and replaces no machine', () => {
    expect(JSON.stringify(aSpec({ workers: { web: 1 } }))).not.toMatch(/moveData|maxDowntime/);
    expect(aDesired({ spec: { rollout: { moveData: true, maxDowntime: '1m' } } }).pools[0].machineHash).toBe(
      aDesired().pools[0].machineHash,
    );
  });

  it('is refused on hosts', () => {
    const spec = {
      provider: 'hosts',
      rollout: { moveData: true },
      managers: { count: 1 },
      hosts: { machines: [{ name: 'm1', ssh: 'm1.example.com', pool: 'managers' }] },
    };
    const text = JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec });
    expect(JSON.stringify(parseFile('demo.yaml', text))).toContain('upgraded in place');
  });
});
