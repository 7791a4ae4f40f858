import { describe, expect, it } from 'vitest';
import type { ApiService, ApiServiceSpec, ApiTask } from '../../../src/providers/swarm/api.ts';
import { degradedServiceIds, stackFactsOf } from '../../../src/providers/swarm/stack-facts.ts';

const templateOf = (version: number, Condition = 'none') => ({
  ContainerSpec: { Image: `migrate:${version}` },
  RestartPolicy: { Condition },
});
const aService = (spec: Partial<ApiServiceSpec>, more: Partial<ApiService> = {}): ApiService => ({
  ID: 's',
  Version: { Index: 1 },
  Spec: {
    Name: 'shop_migrate',
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: templateOf(2),
    ...spec,
    Labels: { 'com.docker.stack.namespace': 'shop', ...spec.Labels },
  },
  ...more,
});
let created = 0;
/** A task of this version, newer than all earlier ones. */
function aTask(version: number, State: string, DesiredState: string, more: Partial<ApiTask> = {}): ApiTask {
  const at = new Date(++created * 1_000).toISOString();
  const Err = State === 'failed' ? `exit of version ${version}` : '';
  const Status = { State, Timestamp: at, Err };
  const run = { JobIteration: { Index: version }, Spec: templateOf(version) };
  return { ID: `t${created}`, ServiceID: 's', NodeID: 'n1', CreatedAt: at, DesiredState, Status, ...run, ...more };
}

/** Reads the history only if skep would. */
function factsOf(service: ApiService, tasks: readonly ApiTask[]) {
  const desired = tasks.filter(({ DesiredState }) => DesiredState !== 'shutdown');
  const history = degradedServiceIds([service], desired).length > 0 ? tasks.filter((t) => !desired.includes(t)) : [];
  return stackFactsOf(service, desired, history, new Set(['n1']));
}

describe('the result of a Docker job', () => {
  const iteration = { JobStatus: { JobIteration: { Index: 2 } } };
  const job = (TotalCompletions = 1) => aService({ Mode: { ReplicatedJob: { TotalCompletions } } }, iteration);
  const globalJob = aService({ Mode: { GlobalJob: {} } }, iteration);
  const why = 'exit of version 2';
  it('belongs to an iteration, which Docker omits while it is 0', () => {
    const first = aService({ Mode: { GlobalJob: {} } }, { JobStatus: { JobIteration: {} } });
    expect([first, job()].map((service) => factsOf(service, [])?.jobIteration)).toEqual([0, 2]);
  });
  it.each<[string, ApiService, readonly ApiTask[], object]>([
    ['ignores an earlier run', job(), [aTask(1, 'complete', 'complete')], { state: 'running' }],
    ['is open while it runs', job(), [aTask(2, 'running', 'complete')], { state: 'running' }],
    ['is a failure once Docker gives up', job(), [aTask(2, 'failed', 'shutdown')], { state: 'failed', why }],
    ['is open until Docker has decided', job(), [aTask(2, 'failed', 'complete')], { state: 'running', why }],
    [
      'is open while Docker retries',
      job(),
      [aTask(2, 'failed', 'shutdown'), aTask(2, 'ready', 'ready')],
      { state: 'running', why },
    ],
    [
      'is a success after a failed attempt',
      job(),
      [aTask(2, 'failed', 'shutdown'), aTask(2, 'complete', 'complete')],
      { state: 'complete' },
    ],
    ['is lost with its node', job(), [aTask(2, 'orphaned', 'shutdown')], { state: 'lost' }],
    [
      'does not need a removed node',
      globalJob,
      [aTask(2, 'complete', 'complete'), aTask(2, 'orphaned', 'shutdown', { NodeID: 'n2' })],
      { state: 'complete' },
    ],
    ['needs every completion', job(2), [aTask(2, 'complete', 'complete')], { state: 'running' }],
    [
      'needs every node',
      globalJob,
      [aTask(2, 'complete', 'complete'), aTask(2, 'failed', 'shutdown', { NodeID: 'n2' })],
      { state: 'failed', why },
    ],
  ])('%s', (_, service, tasks, expected) => expect(factsOf(service, tasks)?.job).toEqual(expected));

  it('is lost once a job has had no task for a minute, unless it is global', () => {
    const stateAfter = (service: ApiService, ms: number) =>
      stackFactsOf({ ...service, UpdatedAt: new Date(0).toISOString() }, [], [], new Set(), null, ms)?.job?.state;
    expect([stateAfter(job(), 59_000), stateAfter(job(), 61_000)]).toEqual(['running', 'lost']);
    expect([stateAfter(job(0), 61_000), stateAfter(globalJob, 61_000)]).toEqual(['complete', 'running']);
  });

  it('is open if a task failed between the two requests', () => {
    const running = aTask(2, 'running', 'complete');
    const failed = { ...aTask(2, 'failed', 'shutdown'), ID: running.ID, CreatedAt: running.CreatedAt };
    expect(stackFactsOf(job(), [running], [failed], new Set())?.job?.state).toBe('running');
  });
});

describe('a service that runs once', () => {
  const paused = { UpdateStatus: { State: 'paused' } };
  const labelled = aService({ Labels: { 'skep.one-shot': 'true' } }, paused);
  const slot = { Slot: 1 };

  it.each([
    ['running', 'running', 'running'],
    ['complete', 'shutdown', 'complete'],
    ['failed', 'shutdown', 'failed'],
  ])('with the label and a %s task has that result, whatever Docker says of the update', (state, desired, result) => {
    const facts = factsOf(labelled, [aTask(1, 'complete', 'shutdown', slot), aTask(2, state, desired, slot)]);
    expect(facts?.job).toMatchObject({ state: result, isService: true });
    expect(facts?.stopped).toBeUndefined();
  });

  it('has the number of its forced updates, which are its reruns', () => {
    const forced = aService({
      Labels: { 'skep.one-shot': 'true' },
      TaskTemplate: { ...templateOf(2), ForceUpdate: 3 },
    });
    expect([labelled, forced].map((service) => factsOf(service, [])?.forcedUpdates)).toEqual([0, 3]);
  });

  it('is no job without the label', () => {
    expect(factsOf(aService({}), [aTask(2, 'running', 'running', slot)])?.job).toBeUndefined();
  });

  it('has no failed update if Docker paused it because the new version completed', () => {
    const stopped = (service: ApiService, ...tasks: ApiTask[]) => factsOf(service, tasks)?.stopped;
    const [old, done] = [aTask(1, 'failed', 'shutdown', slot), aTask(2, 'complete', 'shutdown', slot)];
    expect(stopped(aService({}, paused), old, done)).toBeUndefined();
    expect(stopped(aService({}, paused), old, aTask(2, 'failed', 'shutdown', slot))).toBe('paused');
    const server = aService({ EndpointSpec: { Ports: [{ TargetPort: 80 }] } }, paused);
    expect(stopped(server, done)).toBe('paused');
    const two = aService({ Mode: { Replicated: { Replicas: 2 } } }, paused);
    expect(stopped(two, done, aTask(1, 'complete', 'shutdown', { Slot: 2 }))).toBe('paused');
  });
});
