import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { instanceNotices } from '../../../../src/controller/status/instance-notices.ts';
import { noticesOf } from '../../../../src/controller/status/notices.ts';
import { AWS_CLI, REMEDIATION_COMMANDS } from '../../../../src/model/commands.ts';
import { packCopies } from '../../../../src/model/data/volumes.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { deletionDigestOf, type InstanceView, type KeptDisk } from '../../../../src/model/instance.ts';
import type { InfrastructureView, Machine } from '../../../../src/model/observed.ts';
import type { ClusterRecord, Intent } from '../../../../src/model/record.ts';
import { describeStep } from '../../../../src/model/step.ts';
import { aDesired, anInfrastructure, START } from '../../../support/planner/builders.ts';
import {
  ADMITTED,
  aSituation,
  FACTS,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

const [WORKER, MANAGER] = ['demo-web-0001', 'demo-managers-0003'];
const DATA = { localData: [{ kind: 'volume', name: 'shop_db' }] } as const;
const DISK: KeptDisk = { volume: 'vol-1', machine: 'i-1' as MachineId, zone: 'a', sizeGiB: 20 };
const DISCARD = { labels: { ...ADMITTED('web'), 'skep.data': 'discard' } };

const aCluster = (record: Partial<ClusterRecord> = {}): Situation =>
  aSituation({ managers: 3, web: 3 }, { managers: 3, workers: { web: 3 } }, record);
const observed = (at: Situation, more: Partial<InfrastructureView> = {}) =>
  seen(at, { infrastructure: { ok: true, value: { ...anInfrastructure(at.machines), ...more } } });
const plan = (at: Situation, more: Partial<InfrastructureView> = {}) =>
  planCluster(at.declared, observed(at, more), FACTS);
const stepsOf = (at: Situation, more: Partial<InfrastructureView> = {}) =>
  plan(at, more).batch.flatMap((step) =>
    step.kind === 'write-record' ? [] : step.kind === 'change-instance' ? step.change : step.kind,
  );
const noticesIn = (at: Situation, more: Partial<InfrastructureView> = {}) =>
  noticesOf(observed(at, more), at.declared.kind === 'document' ? at.declared.desired : null, at.record);
const running = (state: 'on' | 'partial' | 'off', more = {}) =>
  ({ instance: { state: 'running', protection: { state, ...more } } }) as const;
const intent = (kind: Intent['kind'], more = {}): Intent => ({
  id: kind,
  kind,
  by: 'ann',
  at: START,
  reason: null,
  until: null,
  ...more,
});

/** The record already has the failure, because a batch that writes the record launches nothing. */
function sinceLongAgo(at: Situation, id: string): Situation {
  const health = [
    { kind: 'bad', machine: id as MachineId, pool: id.split('-')[1] ?? '', at: START - 3_600_000 },
  ] as const;
  return { ...at, record: { ...at.record, health } };
}

/** A node that is silent and that the swarm reports as down. */
const down = (at: Situation, id: string, instance: InstanceView, more: Partial<Machine> = {}): Situation =>
  withMember(
    withMachine(instance.state === 'stopped' ? at : sinceLongAgo(at, id), id, {
      engine: null,
      instance,
      ...(instance.state === 'stopped' ? { state: 'stopped' } : { unhealthy: true }),
      ...more,
    }),
    id,
    { state: 'down' },
  );
const stopped = (at = aCluster()) => down(at, WORKER, { state: 'stopped', protection: { state: 'on' } }, DATA);

describe('a stopped instance with data', () => {
  it('is started', () => expect(stepsOf(stopped())).toEqual(['start-machine']));

  it('is not started in a paused cluster, or during a deletion', () => {
    expect(stepsOf(stopped(aCluster({ intents: [intent('pause')] })))).toEqual([]);
    expect(stepsOf(stopped(aCluster({ deletion: { markedAt: START, because: 'rm' } })))).not.toContain('start-machine');
  });

  it.each([
    [WORKER, true],
    ['demo-web-0002', false],
  ])('while a restore to %s is queued, is started: %s', (to, isStarted) => {
    const data = packCopies([{ source: 'shop_db', users: ['shop_db'], disk: { node: WORKER } }]);
    const intents = [intent('restore', { service: 'shop_db', from: START, to })];
    expect(stepsOf(stopped(aCluster({ data, intents }))).includes('start-machine')).toBe(isStarted);
  });

  it('is replaced after a discard, and loses its protection before it is terminated', () => {
    const discarded = withMember(stopped(), WORKER, DISCARD);
    expect(stepsOf(discarded).sort()).toEqual(['grow-pool', 'unprotect']);
    const lifted = withMachine(discarded, WORKER, { instance: { state: 'stopped', protection: { state: 'off' } } });
    expect(stepsOf(lifted)).toContain('remove-machine');
  });

  it.each([
    ['is not started after its data was restored elsewhere', [], false],
    [
      'is started if it also has the only copy of other data',
      [{ source: 'shop_files', users: ['shop_app'], disk: { node: WORKER } }],
      true,
    ],
  ])('%s', (_, others, isStarted) => {
    const data = packCopies([
      { source: 'shop_db', users: ['shop_db'], disk: { node: WORKER }, mark: 'superseded', isLeftBehind: true },
      ...others,
    ]);
    expect(stepsOf(stopped(aCluster({ data }))).includes('start-machine')).toBe(isStarted);
  });
});

describe('a stopped instance with an outdated copy of a volume', () => {
  const outdatedOn = (node: string, more: object = { isLeftBehind: true }) =>
    packCopies([{ source: 'shop_db', users: ['shop_db'], disk: { node }, mark: 'superseded', ...more }]);

  it('is started if it has responded since that copy was replaced', () =>
    expect(stepsOf(stopped(aCluster({ data: outdatedOn(WORKER, {}) })))).toContain('start-machine'));

  it.each([
    ['is started if it is the only manager', 1, true],
    ['is not started while the other managers elect a leader', 3, false],
  ] as const)('%s', (_, managers, isStarted) => {
    const id = 'demo-managers-0001';
    const cluster = aSituation({ managers, web: 1 }, { managers, workers: { web: 1 } }, { data: outdatedOn(id) });
    const at = down(cluster, id, { state: 'stopped' }, DATA);
    const swarm = { ok: false, problem: { kind: 'no-leader', detail: 'none' } } as const;
    const { batch } = planCluster(at.declared, seen(at, { swarm }), FACTS);
    expect(batch.some(({ kind }) => kind === 'start-machine')).toBe(isStarted);
  });
});

describe('a silent instance with data', () => {
  it('is held if EC2 did not respond, and the hold names the start before the discard', () => {
    const [hold] = plan(down(aCluster(), WORKER, { state: 'unknown' }, DATA)).holds;
    const positions = [
      AWS_CLI.startInstance(WORKER),
      REMEDIATION_COMMANDS.discardNodeData('demo', WORKER).split(' -- ')[1] ?? '',
    ].map((command) => hold?.release.indexOf(command) ?? -1);
    expect(positions[0]).toBeGreaterThan(0);
    expect(positions[1]).toBeGreaterThan(positions[0] ?? 0);
  });

  it('is replaced without a label once it is terminated', () => {
    const at = down(aCluster(), WORKER, { state: 'terminated' }, DATA);
    expect([plan(at).holds, stepsOf(at).sort()]).toEqual([[], ['grow-pool', 'remove-machine']]);
  });
});

describe('the protection', () => {
  it('stays while Auto Scaling terminates the instance, and the hold says so first', () => {
    const leaving = { cause: 'terminating', at: null } as const;
    const at = withMember(withMachine(aCluster(), WORKER, { ...DATA, ...running('on'), leaving }), WORKER, {
      state: 'down',
    });
    expect(stepsOf(at)).not.toContain('unprotect');
    expect(plan(at).holds[0]?.release).toMatch(/^[^;]*disk is kept/);
  });

  it.each([
    ['is set on a node with data', { ...DATA, ...running('off') }, ['protect']],
    ['is completed', { ...DATA, ...running('partial') }, ['protect']],
    ['stays', { ...DATA, ...running('on') }, []],
    ['is not set on a node without data', running('off'), []],
    ['is lifted from a node without data', running('on'), ['unprotect']],
    ['is not lifted while the node is silent', { ...running('on'), engine: null }, []],
    ['is not changed right after a failure', { ...DATA, ...running('off', { error: 'denied' }) }, []],
  ] as const)('%s', (_, machine, expected) => {
    const at = withMachine(aCluster(), WORKER, { localData: [], ...machine });
    expect(stepsOf(at)).toEqual(expected);
  });

  it('does not make a cluster less than Ready', () =>
    expect(plan(withMachine(aCluster(), WORKER, { ...DATA, ...running('off') })).asDeclared).toBe(true));

  it.each([
    ['is a notice with a custom template', DATA, true],
    ['is no notice with a custom template, without data', { localData: [] }, false],
    [
      'is no notice with a custom template that keeps the disk',
      { ...DATA, instance: { state: 'running', isDiskKept: true } },
      false,
    ],
  ] as const)('%s', (_, machine, isReported) => {
    const at = withMachine(aCluster(), WORKER, machine);
    const desired = aDesired({ managers: 3, workers: { web: 3 } });
    const spec = { spec: { aws: { template: 'stack.yaml' } } };
    const notices = instanceNotices(observed(at), { ...desired, spec } as never);
    expect(notices.map(({ kind }) => kind)).toEqual(isReported ? ['InstanceUnprotected'] : []);
  });

  it('is a notice on a Spot Instance', () =>
    expect(
      noticesIn(withMachine(aCluster(), WORKER, running('on', { isSpot: true }))).map(({ kind }) => kind),
    ).toContain('InstanceUnprotected'));
});

it('the Unhealthy mark is cleared only once the node is ready', () => {
  const marked = withMachine(aCluster(), WORKER, { instance: { state: 'running', hasStaleMark: true } });
  expect([stepsOf(marked), stepsOf(withMember(marked, WORKER, { state: 'down' }))]).toEqual([['mark-healthy'], []]);
});

it('a scheduled retirement is a notice', () => {
  const at = withMachine(aCluster(), WORKER, {
    instance: { state: 'running', event: { code: 'instance-stop', notBefore: START } },
  });
  expect(noticesIn(at).find(({ kind }) => kind === 'InstanceEvent')?.cure).toContain(AWS_CLI.stopInstance(WORKER));
});

describe('a kept disk', () => {
  const kept = { keptDisks: [DISK, { ...DISK, volume: 'vol-2' }] };
  const own = intent('confirm-change', { change: deletionDigestOf(DISK) });
  const deleted = (intents: readonly Intent[]): Situation => ({
    ...aCluster({ intents, deletion: { markedAt: START, because: 'spec removed' } }),
    machines: [],
  });
  const empty = { ...kept, shared: { ...anInfrastructure([]).shared, leftovers: 0 } };

  it('is listed with its cost, and leaves the cluster Ready', () => {
    expect(noticesIn(aCluster(), kept).find(({ kind }) => kind === 'DiskKept')).toMatchObject({
      what: expect.stringContaining('$1.60 a month'),
      change: deletionDigestOf(DISK),
    });
    expect([stepsOf(aCluster(), kept), plan(aCluster(), kept).asDeclared]).toEqual([[], true]);
  });

  it('is deleted by its own confirmation, and no other disk is', () =>
    expect(
      plan(aCluster({ intents: [own] }), kept)
        .batch.filter(({ kind }) => kind === 'delete-disk')
        .map(describeStep),
    ).toEqual(['delete the EBS volume vol-1']));

  it.each([
    ['the cluster is paused', [intent('pause')], kept],
    ['it is attached', [], { keptDisks: [{ ...DISK, attachedTo: 'i-2' }] }],
  ])('retains its confirmation while %s, and until it is gone', (_, others, view) => {
    const at = aCluster({ intents: [...others, own] });
    const intentsAfter = (more: Partial<InfrastructureView>) =>
      (plan(at, more).batch.find((step) => step.kind === 'write-record')?.next ?? at.record).intents;
    expect([stepsOf(at, view), intentsAfter(view), intentsAfter({})]).toEqual([[], [...others, own], others]);
  });

  it('is deleted with a confirmed deletion of the cluster, before the record', () =>
    expect(stepsOf(deleted([intent('confirm')]), empty)).toEqual(['delete-disk', 'delete-disk']));

  it('holds a deletion that no operator has confirmed', () => {
    const { batch, holds } = plan(deleted([own]), empty);
    expect([batch.map(describeStep), holds.map(({ what }) => what)]).toEqual([
      ['delete the EBS volume vol-1'],
      ['delete the EBS volume vol-2'],
    ]);
  });
});

describe('a manager that has left Raft', () => {
  const demoted = (instance: InstanceView, more: Partial<Machine>) =>
    withMember(down(aCluster(), MANAGER, instance, { localData: [], ...more }), MANAGER, {
      role: 'worker',
      manager: null,
    });

  it('is terminated before its replacement is launched if it is dead', () =>
    expect(stepsOf(demoted({ state: 'terminated' }, {}))).toEqual(['remove-machine']));

  it('is replaced first if it has data', () =>
    expect(stepsOf(demoted({ state: 'running', failedCheck: 'system' }, DATA))).toEqual(['grow-pool']));

  it("is replaced first if only Auto Scaling's mark says that it is dead", () =>
    expect(stepsOf(demoted({ state: 'unknown' }, {}))).toEqual(['grow-pool']));

  it('is replaced first if it may be alive', () => {
    const silent = demoted({ state: 'running' }, {});
    const machines = silent.machines.map(({ unhealthy: _, ...machine }) => machine);
    expect(stepsOf({ ...silent, machines })).toEqual(['grow-pool']);
  });
});

it.each([
  ['aab', 'abc', true],
  ['aaa', 'abc', true],
  ['abc', 'abc', false],
  ['aab', 'ab', false],
])('managers in the zones %s of %s: reported %s', (placed, offered, isReported) => {
  const at = aCluster();
  const desired = at.declared.kind === 'document' ? at.declared.desired : null;
  const pools = desired?.pools.map((pool) => ({ ...pool, zones: [] }));
  const machines = at.machines.map((machine, i) => ({ ...machine, zone: placed[i] ?? 'a' }));
  const notices = noticesOf(
    observed({ ...at, machines }, { zones: [...offered] }),
    { ...desired, pools } as never,
    at.record,
  );
  expect(notices.some(({ kind }) => kind === 'ZoneMajority')).toBe(isReported);
});
