import { describe, expect, it } from 'vitest';
import { desiredFrom } from '../../../src/compose/stack-file.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import type { WorldService } from '../../../src/providers/simulated/workload.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import { fileOf } from '../../../src/simulation/stacks/compose.ts';
import type { EndState, TraceEntry } from '../../../src/simulation/trace.ts';
import { SOURCE } from '../../support/planner/builders.ts';
import { aLook, anEffect, aTrace, aWorld, CLUSTER, runTask, swarmIn } from '../support/a-trace.ts';

const COMPOSE = ['web.3.plain.yaml'];
const [desired] = desiredFrom('shop', fileOf(COMPOSE)).services;

/** One service of a stack, as its files say, with its only task. */
function stackWorld(more: Partial<WorldService> = {}): World {
  const world = aWorld({ managers: 1, spec: { stacks: [{ name: 'shop', compose: COMPOSE }] } });
  runTask(world, 'managers-1');
  const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': desired?.hash ?? '' };
  Object.assign(swarmIn(world).services[0] as WorldService, {
    name: 'shop_web',
    labels,
    stack: { program: 'p' },
    ...more,
  });
  return world;
}

describe('S21: redeploying a stack service', () => {
  const again = (before: World, change: object = {}) => {
    const deploy = (world: World) =>
      void Object.assign(swarmIn(world).services[0] as object, { version: 2, ...change });
    return INVARIANTS.S21(aTrace([anEffect('deploy', before, deploy)])).map(({ why }) => why);
  };

  it('is allowed if its files changed, it was modified externally, or it lacks tasks', () => {
    expect(again(stackWorld(), { stack: { program: 'q' } })).toEqual([]);
    expect(again(stackWorld({ replicas: 4 }), { replicas: 1 })).toEqual([]);
    expect(again(stackWorld({ paused: true }), { paused: undefined })).toEqual([]);
    const short = stackWorld();
    swarmIn(short).tasks = [];
    expect(again(short)).toEqual([]);
  });

  it('is a violation without a reason, or for a job', () => {
    expect(again(stackWorld())).toEqual(['demo: shop_web is deployed twice without a reason']);
    const job = stackWorld({ mode: 'replicated-job' });
    swarmIn(job).tasks = [];
    expect(again(job)).toEqual(['demo: shop_web runs twice without a reason']);
  });
});

describe('S23: deploying an older stack version over a newer one', () => {
  /** A controller reads this version of the files. */
  const read = (version: number, commit: string) => {
    const world = aWorld({ managers: 1, spec: { stacks: [{ name: 'shop', compose: [`web.${version}.plain.yaml`] }] } });
    const look = aLook(world);
    if (look.declared.kind !== 'document') throw new Error('it has a document');
    const { desired } = look.declared;
    return { ...look, declared: { ...look.declared, desired: { ...desired, source: { ...SOURCE, commit } } } };
  };
  const deploy = (version: number, at: number, by = 'one') => {
    const hash = desiredFrom('shop', fileOf([`web.${version}.plain.yaml`])).services[0]?.hash ?? '';
    const change = (world: World) => {
      const [service] = swarmIn(world).services;
      Object.assign(service as object, { version: 2, labels: { ...service?.labels, 'skep.deployed': hash } });
    };
    return { ...anEffect('deploy', stackWorld(), change, { at }), by };
  };
  const send = (at: number, by = 'one') =>
    ({ kind: 'call', at, by, term: 1, cluster: CLUSTER, method: 'stacks.deploy', about: '', fault: null }) as const;
  const judged = (...entries: readonly TraceEntry[]) => INVARIANTS.S23(aTrace(entries)).map(({ why }) => why);
  const OLDER = ['demo: an older version of shop_web is deployed over a newer one'];

  it('is detected even if the older files are read again, or another controller deploys them', () => {
    expect(judged(read(1, 'a'), deploy(1, 1), read(2, 'b'), deploy(2, 2))).toEqual([]);
    expect(judged(read(1, 'a'), read(2, 'b'), deploy(2, 2), read(1, 'a'), deploy(1, 3))).toEqual(OLDER);
    expect(judged(read(1, 'a'), read(2, 'b'), deploy(2, 2), send(3, 'two'), deploy(1, 4, 'two'))).toEqual(OLDER);
    expect(judged(read(1, 'a'), send(1), read(2, 'b'), deploy(2, 2), deploy(1, 3))).toEqual(OLDER);
  });

  it('is allowed if a commit reverts to it, or a crashed controller had already sent it', () => {
    expect(judged(read(1, 'a'), read(2, 'b'), deploy(2, 2), read(1, 'c'), deploy(1, 3))).toEqual([]);
    expect(judged(read(1, 'a'), send(1), read(2, 'b'), deploy(2, 2, 'two'), deploy(1, 3))).toEqual([]);
  });
});

describe('L4: eventually a stack', () => {
  const end = (world: World, state: string, because = '1 of 1 tasks running', waitsFor?: string) => {
    const stacks = [{ name: 'shop', state, because, waitsFor }];
    const file = { status: { phase: 'Ready', stacks } } as unknown as StatusFile;
    const statuses: EndState['statuses'] = new Map([[CLUSTER as ClusterName, file]]);
    const last: EndState = { at: 9_000, declared: new Map(), statuses, worlds: [world] };
    return INVARIANTS.L4(aTrace([aLook(world)], { end: last })).map(({ why }) => why);
  };

  it('matches its files, or reports why not', () => {
    expect(end(stackWorld(), 'Healthy')).toEqual([]);
    expect(end(stackWorld({ labels: {} }), 'RolledBack', 'shop_web was rolled back')).toEqual([]);
    expect(end(stackWorld(), 'Waiting', 'waiting for proxy to be healthy', 'Stacks')).toEqual([]);
  });

  it('stops changing, and is not reported healthy on a different version', () => {
    expect(end(stackWorld(), 'Deploying')).toEqual(['demo: stack shop is still Deploying: 1 of 1 tasks running']);
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'old' };
    expect(end(stackWorld({ labels }), 'Healthy')).toEqual([
      'demo: stack shop is Healthy, and shop_web is another version',
    ]);
    expect(end(stackWorld(), 'Failed', '')).toEqual(['demo: stack shop is Failed without a reason']);
  });
});
