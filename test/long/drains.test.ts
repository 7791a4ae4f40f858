import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ApiService } from '../../src/providers/swarm/api.ts';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi, type SwarmApi } from '../support/engine/swarm-api.ts';
import { countLeast } from '../support/real-cluster/count-least.ts';
import type { LocalSpecOptions } from '../support/real-cluster/local-spec.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

/** Services that a drain would hurt, with Docker's own rules about updates and restarts. Each case has one node fewer than the one before. */
describe('a drain on real engines that emulate the Docker 29 API', () => {
  let c: RealCluster;
  let api: SwarmApi;
  const overrides = (web: number): LocalSpecOptions => ({ managers: 1, workers: { web } });
  const service = async (name: string, replicas: number, ...args: readonly string[]): Promise<void> => {
    const on = ['--constraint', 'node.labels.skep.pool==web', '--update-order', 'start-first'];
    const all = ['--detach', '--no-resolve-image', '--name', name, '--replicas', `${replicas}`, ...on, ...args];
    await c.swarm('service', 'create', ...all);
    await eventually(`${name} runs`, 60_000, async () => (await running(name)).length === replicas);
  };
  const running = async (name: string): Promise<readonly string[]> =>
    runningTasks(c.engine, await c.node('managers'), name);
  const inspect = (name: string, format: string): Promise<string> => c.swarm('service', 'inspect', '-f', format, name);
  const read = async (name: string) => api.get<ApiService>(await c.node('managers'), `/services/${name}`, 30_000);
  const held = (why: RegExp) => c.until(`${why}`, (f) => f.status.holds.some((hold) => why.test(hold.why)));

  beforeAll(async () => {
    c = await startRealCluster('dn', 1, overrides(3), undefined, { docker29: true });
    api = createSwarmApi(c.engine, c.name);
    await c.untilReady(4);
  });
  afterAll(async () => {
    api?.close();
    await c?.down();
  });

  it('that is canceled during a start-first move leaves the service unchanged, with all replicas', async () => {
    const slowly = ['--health-cmd', 'test -e /tmp/up', '--health-interval', '500ms', '--health-retries', '60'];
    const script = 'sleep 6; touch /tmp/up; exec sleep 100000';
    // Docker 29 takes no swap without a limit of memory.
    const memory = ['--reserve-memory', '8M', '--limit-memory', '64M'];
    const how = ['--label', 'skep.drain=surge', ...memory, ...slowly];
    await service('moved', 3, ...how, SERVICE_IMAGE, 'sh', '-c', script);
    const { ID, Version, Spec } = await read('moved');
    const swap = { SwapBytes: 1e9, MemorySwappiness: 10 };
    const task = { ...Spec.TaskTemplate, Resources: { ...Spec.TaskTemplate?.Resources, ...swap } };
    const update = `/services/${ID}/update?version=${Version.Index}`;
    await api.post(await c.node('managers'), update, { ...Spec, TaskTemplate: task });
    const least = countLeast(api, 'moved');
    await c.commit(overrides(2));
    const specOf = async (name: string) => (await read(name)).Spec;
    const isKeptOff = async () => JSON.stringify(await specOf('moved')).includes('node.id!=');
    await eventually('it is kept off a node', 60_000, isKeptOff);
    await c.commit(overrides(3)); // before the new task is up
    await eventually('it is no longer', 60_000, async () => !(await isKeptOff()));
    await c.untilReady(4);
    expect((await c.members()).map((m) => m.availability)).toEqual(Array(4).fill('active'));
    expect(await least.stop()).toBe(3);
    expect((await specOf('moved')).TaskTemplate, 'Docker 29 erases it when it is spoken to as an older one').toEqual(
      task,
    );
    await c.swarm('service', 'rm', 'moved');
  });

  it('leaves the remaining old tasks of a failed update alone until it is rolled back', async () => {
    await service('web', 3, SERVICE_IMAGE, 'sleep', '100000');
    await c.swarm('service', 'update', '--detach', '--entrypoint', '/nothing', 'web');
    await eventually(
      'Docker pauses it',
      60_000,
      async () => (await inspect('web', '{{.UpdateStatus.State}}')) === 'paused',
    );
    await c.commit(overrides(2));
    await held(/^service web could not run on any node: its update is paused/);
    expect(await running('web')).toHaveLength(3);
    await c.swarm('service', 'rollback', '--detach', 'web');
    await c.untilReady(3);
    await eventually('it is whole', 30_000, async () => (await running('web')).length === 3);
    await c.swarm('service', 'rm', 'web');
  });

  it("does not use up a replica's last restart attempt, counting those used by an earlier drain", async () => {
    await service('few', 1, '--restart-max-attempts', '1', SERVICE_IMAGE, 'sleep', '100000');
    const [first = ''] = await running('few');
    await c.swarm('node', 'update', '--availability', 'drain', first);
    await eventually('it has moved', 30_000, async () => ![first, undefined].includes((await running('few'))[0]));
    await c.swarm('node', 'update', '--availability', 'active', first);
    await c.commit(overrides(0));
    await held(/^service few could not run on any node: its 1 restart attempts are exhausted/);
    expect(await running('few')).toHaveLength(1);
  });
});
