import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { observeViaManager } from '../../../src/providers/swarm/swarm.ts';

const NOW = Date.parse('2027-01-01T12:00:00Z');
const ago = (seconds: number): string => new Date(NOW - seconds * 1_000).toISOString();
const CRASH = { State: 'failed', Err: 'task: non-zero exit (3)' };
const Version = { Index: 1 };
const Spec = { ContainerSpec: { Image: 'web:1' } };
const service = {
  ID: 'web',
  Version,
  Spec: { Name: 'web', Mode: { Replicated: { Replicas: 1 } }, TaskTemplate: Spec },
};

type Crashes = readonly [number, ...number[]];

/** Observes a service whose one task is running. Its predecessors crashed this many seconds ago, newest first. */
async function observeService(
  crashes: Crashes,
  exit: object,
  more: object,
  ranSeconds: number,
  { downSeconds = 5, isUnhealthy = false } = {},
) {
  const common = { ServiceID: 'web', NodeID: 'n1', Slot: 1, Spec };
  const Status = { State: 'running', Timestamp: ago(crashes[0] - downSeconds) };
  const running = { ...common, ID: 'running', CreatedAt: ago(crashes[0]), DesiredState: 'running', Status };
  const exited = crashes.map((seconds) => ({
    ...{ ...common, ID: `crash-${seconds}`, CreatedAt: ago(seconds + ranSeconds), DesiredState: 'shutdown' },
    Status: { ...exit, Timestamp: ago(seconds) },
  }));
  let historyReads = 0;
  async function call({ path, query }: EngineCall) {
    if (path === '/swarm') return { ID: 's', Version, Spec: {}, TLSInfo: {} };
    if (path !== '/tasks') return path === '/services' ? [{ ...service, ...more }] : [];
    if (!JSON.stringify(query).includes('shutdown')) return [running];
    historyReads += 1;
    return exited;
  }
  const { signal } = new AbortController();
  const swarm = await observeViaManager(
    createVirtualClock(NOW),
    { call } as unknown as Engine,
    'm1' as MachineId,
    signal,
    undefined,
    isUnhealthy ? async (tasks) => new Map(tasks.map(({ ID }) => [ID, { status: 'unhealthy' }])) : undefined,
  );
  if (!swarm.ok) throw new Error(JSON.stringify(swarm.problem));
  return { ...swarm.value.services[0], historyReads };
}

async function observe(crashes: Crashes, exit: object = CRASH, more: object = {}) {
  const { failure, historyReads } = await observeService(crashes, exit, more, 40);
  return { exitCode: failure?.exitCode, historyReads };
}

describe('a service whose task is running', () => {
  it('has a failure if it crashed twice within two minutes', async () =>
    expect(await observe([30, 75])).toEqual({ exitCode: 3, historyReads: 1 }));

  it('has recovered from a single crash', async () =>
    expect(await observe([30])).toEqual({ exitCode: undefined, historyReads: 1 }));

  it('has no failure if it exits with 0, and is reported only if that happens twice within two minutes', async () => {
    const exiting = await observeService([30, 75], { State: 'complete' }, {}, 40);
    expect([exiting.failure, exiting.recurringCrash?.exitCode]).toEqual([undefined, 0]);
    expect(await observeService([30, 200], { State: 'complete' }, {}, 40)).not.toHaveProperty('recurringCrash');
  });

  it('is reported for an hour if it exits with 0 less often, and is then down for a tenth of the time', async () => {
    const exitCode = async (crashes: Crashes, downSeconds: number) =>
      (await observeService(crashes, { State: 'complete' }, { CreatedAt: ago(86_400) }, 230, { downSeconds }))
        .recurringCrash?.exitCode;
    expect(await exitCode([225, 455], 100)).toBe(0);
    expect(await exitCode([3_590, 3_820], 23)).toBe(0);
    expect(await exitCode([3_600, 3_830], 100)).toBeUndefined();
    expect(await exitCode([225, 455], 22)).toBeUndefined();
    expect(await exitCode([225], 100)).toBeUndefined();
  });

  it('has one cause if it exits with 0 whenever its health check fails', async () => {
    const unhealthy = await observeService([10, 50, 90, 130, 170, 210, 250], { State: 'complete' }, {}, 40, {
      isUnhealthy: true,
    });
    expect([unhealthy.failure?.unhealthy, unhealthy.recurringCrash]).toEqual([true, undefined]);
  });

  it('counts those exits as crashes of its deployment', async () => {
    const inStack = { Spec: { ...service.Spec, Labels: { 'com.docker.stack.namespace': 'shop' } } };
    const crashedAt = async (isUnhealthy: boolean) =>
      (await observeService([10, 60], { State: 'complete' }, inStack, 45, { isUnhealthy })).deployment?.crashedAt;
    expect([await crashedAt(true), await crashedAt(false)]).toEqual([[NOW - 60_000, NOW - 10_000], undefined]);
  });

  it('counts exit code 255 only next to another crash, for its deployment as for its diagnosis', async () => {
    const inStack = { Spec: { ...service.Spec, Labels: { 'com.docker.stack.namespace': 'shop' } } };
    const fatal = { State: 'failed', Err: 'task: non-zero exit (255)' };
    const seen = async (crashes: Crashes) => {
      const { deployment, failure } = await observeService(crashes, fatal, inStack, 20);
      return [deployment?.crashedAt?.length, failure?.exitCode];
    };
    expect(await seen([10, 35])).toEqual([2, 255]);
    expect(await seen([10, 200])).toEqual([undefined, undefined]);
  });

  it('has no failure from an update that Docker rolled back outside a stack', async () => {
    const TaskTemplate = { ContainerSpec: { Image: 'web:0' } };
    const rolledBack = {
      Spec: { ...service.Spec, TaskTemplate },
      UpdateStatus: { State: 'rollback_completed', Message: 'rollback completed' },
    };
    expect(await observe([30], CRASH, rolledBack)).toMatchObject({ exitCode: undefined });
    const Labels = { 'com.docker.stack.namespace': 'shop' };
    const inStack = { ...rolledBack, Spec: { ...rolledBack.Spec, Labels } };
    expect(await observe([30], CRASH, inStack)).toMatchObject({ exitCode: 3 });
  });

  it('has the failure that paused its update', async () =>
    expect(await observe([30], CRASH, { UpdateStatus: { State: 'paused' } })).toMatchObject({ exitCode: 3 }));

  it('costs no further request once the task is two minutes old', async () =>
    expect(await observe([120, 165])).toEqual({ exitCode: undefined, historyReads: 0 }));
});

describe('a service that crashes less often than every two minutes', () => {
  const old = { CreatedAt: ago(86_400) };
  const recurringCrash = async (crashes: Crashes, { exit = CRASH as object, more = {}, ranSeconds = 170 } = {}) =>
    (await observeService(crashes, exit, { ...old, ...more }, ranSeconds)).recurringCrash?.exitCode;

  it('is reported from its third crash, until it has run for an hour', async () => {
    expect(await recurringCrash([10, 190])).toBeUndefined();
    expect(await recurringCrash([10, 190, 370])).toBe(3);
    expect(await recurringCrash([3_590, 7_000, 10_000])).toBe(3);
    expect(await recurringCrash([3_600, 7_000, 10_000])).toBeUndefined();
    expect(await recurringCrash([10, 190, 3_800])).toBeUndefined();
  });

  it('has no failure, so its stack stays healthy between the crashes', async () =>
    expect(await observeService([150, 330, 510], CRASH, old, 170)).not.toHaveProperty('failure'));

  it('is not reported after a crash loop that is over, for exits with 0, or for an earlier version', async () => {
    expect(await recurringCrash([200, 250, 300, 350], { ranSeconds: 40 })).toBeUndefined();
    expect(await recurringCrash([10, 190, 370], { exit: { State: 'complete' } })).toBeUndefined();
    const more = { Spec: { ...service.Spec, TaskTemplate: { ContainerSpec: { Image: 'web:2' } } } };
    expect(await recurringCrash([10, 190, 370], { more })).toBeUndefined();
  });

  it('costs no request if its task dates from its creation or its last update', async () => {
    for (const more of [
      { CreatedAt: ago(610) },
      { ...old, UpdateStatus: { State: 'completed', CompletedAt: ago(590) } },
    ])
      expect(await observeService([600], CRASH, more, 170)).toMatchObject({ historyReads: 0 });
  });
});
