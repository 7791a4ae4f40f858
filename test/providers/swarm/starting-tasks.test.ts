import { describe, expect, it } from 'vitest';
import { withSlowStarts } from '../../../src/controller/plan/stacks/health/slow-starts.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { createPortsReader, updateFactsOf } from '../../../src/providers/swarm/starting-tasks.ts';
import { engineWithSockets, socketTable } from '../../support/engine/sockets.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const specOf = (Image: string) => ({ ContainerSpec: { Image } });
const serviceIn = (State: string) =>
  ({ ID: 'web', Spec: { TaskTemplate: specOf('web:2') }, UpdateStatus: { State } }) as ApiService;
const taskOf = (image: string, State: string, at = 0) => {
  const Status = { State, Timestamp: new Date(at).toISOString(), ContainerStatus: { ContainerID: 'c1' } };
  return { ID: `${image} ${at}`, ServiceID: 'web', NodeID: 'n1', Spec: specOf(image), Status } as ApiTask;
};

describe('an update', () => {
  const old = taskOf('web:1', 'running');

  it('runs only old tasks until a new one has passed its health check', () => {
    expect(updateFactsOf(serviceIn('updating'), [old, taskOf('web:2', 'starting', 5)], null)).toEqual({
      runsOnlyOldTasks: true,
      starting: { since: 5, ports: [] },
    });
    expect(updateFactsOf(serviceIn('paused'), [old], null)).toEqual({ runsOnlyOldTasks: true });
    expect(updateFactsOf(serviceIn('updating'), [old, taskOf('web:2', 'running')], null)).toEqual({});
    expect(updateFactsOf(serviceIn('completed'), [taskOf('web:2', 'starting')], null)).toEqual({});
  });

  it('that changed only the ports has stale ones while a task from before a pin runs', () => {
    const TaskTemplate = { ...specOf('web:1'), Placement: { Constraints: ['node.hostname==w1'] } };
    const on = (PublishedPort: number) => ({ TaskTemplate, EndpointSpec: { Ports: [{ PublishedPort }] } });
    const factsOf = (port: number, task: ApiTask) =>
      updateFactsOf({ ID: 'web', Spec: on(port), PreviousSpec: on(80) } as unknown as ApiService, [task], null);
    expect(factsOf(81, old)).toEqual({ hasStalePorts: true });
    expect([factsOf(80, old), factsOf(81, { ...old, Spec: TaskTemplate })]).toEqual([{}, {}]);
  });

  it('listens on a port only if every starting task does', () => {
    const tasks = [taskOf('web:2', 'starting', 1), taskOf('web:2', 'starting', 2)];
    const facts = updateFactsOf(serviceIn('updating'), tasks, (task) => ({
      ports: task === tasks[0] ? [80, 9000] : [9000],
    }));
    expect(facts.starting?.ports).toEqual([9000]);
  });
});

it("the ports of a task are read once it has been starting for a while, without Docker's resolver", async () => {
  const clock = createFakeClock();
  const engine = engineWithSockets(socketTable(['00000000:1F90 00000000:0000 0A', '0B00007F:9C40 00000000:0000 0A']));
  const machines = [{ id: 'w1', engine: { nodeId: 'n1' } }] as unknown as Machine[];
  const read = createPortsReader({ engineOf: () => engine, clock })('prod' as ClusterName, machines);
  const task = taskOf('web:2', 'starting', clock.now());
  read(task);
  await clock.step(15_000);
  expect(read(task)?.ports).toBeUndefined();
  await expect.poll(() => read(task)?.ports).toEqual([8080]);
});

it('a slow start is reported as an out-of-memory kill, with the limit, if a child process was killed', async () => {
  const clock = createFakeClock();
  const engine = Object.assign(engineWithSockets(''), { call: async () => ({ State: { OOMKilled: true } }) });
  const machines = [{ id: 'w1', engine: { nodeId: 'n1' } }] as unknown as Machine[];
  const read = createPortsReader({ engineOf: () => engine, clock })('prod' as ClusterName, machines);
  const started = taskOf('web:2', 'starting', clock.now());
  const task = { ...started, Spec: { ...started.Spec, Resources: { Limits: { MemoryBytes: 2 ** 26 } } } };
  const service = { ...serviceIn('updating'), Spec: { TaskTemplate: task.Spec } } as ApiService;
  await clock.step(30_000);
  await expect.poll(() => read(task)?.oomKilled).toBe(true);
  const stack = {
    declared: { edition: 2 },
    desired: { services: [{ name: 'web', hash: '2', startup: { patienceMs: 30_000 } }] },
    liveServices: [{ name: 'web', labels: { 'skep.deployed': '2' }, deployment: updateFactsOf(service, [task], read) }],
    situation: { now: clock.now() },
  };
  const nextRecord = { releases: [{ services: { web: '1' } }] } as never;
  expect(withSlowStarts(stack as never, { state: 'Deploying', cause: '', nextRecord })).toMatchObject({
    cause: expect.stringMatching(/out of memory.*64 MiB/),
    nextSteps: [{ text: expect.stringContaining('limits.memory') }],
  });
});
