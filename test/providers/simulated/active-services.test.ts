import { describe, expect, it } from 'vitest';
import type { DataWork } from '../../../src/model/data/data-work.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { PLAIN_SERVICE } from '../../../src/model/swarm/swarm-view.ts';
import type { StackService } from '../../../src/providers/stacks.ts';
import { must } from '../../conformance/subject.ts';
import { aWorld, found, signal } from './a-world.ts';

const FAILS = { failure: 'task: non-zero exit (1)' };

async function deployed(fields: Partial<StackService>, hasActiveServices = true) {
  const world = aWorld({ hasActiveServices });
  const { provider, cluster, clock } = world;
  await found(world, { managers: 1, workers: 0 });
  const defaults = { replicas: 1, ports: [], rollsBack: false, failure: null, forceRestart: false };
  const service = { ...PLAIN_SERVICE, ...defaults, name: 'shop_api', ...fields };
  await provider.stacks?.deploy(cluster, [service], signal);
  await clock.step(1_000);
  return {
    ...world,
    taskIds: async () => (await world.look()).tasks.map(({ id }) => id),
    async history() {
      const inspected = await provider.services?.inspect(cluster, 'shop_api', signal);
      return inspected?.ok ? inspected.value.tasks : [];
    },
  };
}

describe('a failing task of an active service', () => {
  it('is replaced after each restart delay, and the controller gets a hint', async () => {
    const { clock, provider, taskIds } = await deployed(FAILS);
    const before = await taskIds();
    let hints = 0;
    const watching = new AbortController();
    provider.infrastructure.hints?.(() => void hints++, watching.signal);
    await clock.step(6_000);
    watching.abort();
    const after = await taskIds();
    expect([before.length, after.length, hints]).toEqual([1, 1, 1]);
    expect(after).not.toEqual(before);
  });

  it('leaves a history of five failed tasks, even after a month', async () => {
    const { clock, history } = await deployed(FAILS);
    await clock.step(30 * 86_400_000);
    const tasks = await history();
    expect(tasks.map(({ exitCode }) => exitCode)).toEqual([1, 1, 1, 1, 1]);
    expect(new Set(tasks.map(({ containerId }) => containerId)).size).toBe(5);
    expect(clock.now() - (tasks.at(-1)?.createdAt ?? 0)).toBeLessThan(6_000);
  });

  it.each([
    [{ restart: 'none' }, 1],
    [{ restartMaxAttempts: 2 }, 3],
    [{ mode: 'replicated-job' }, 1],
  ] as const)('follows the restart policy: %o', async (policy, count) => {
    const { clock, history } = await deployed({ ...FAILS, ...policy });
    await clock.step(60_000);
    expect(await history()).toHaveLength(count);
  });

  it('is not restarted in a simulation that has to converge', async () => {
    const { clock, history } = await deployed(FAILS, false);
    await clock.step(60_000);
    expect(await history()).toHaveLength(1);
  });
});

it('the backups of an active service grow, and take longer', async () => {
  const { clock, provider, ref, worlds, cluster } = await deployed({});
  async function backUp(id: string) {
    await clock.step(300_000);
    const work = { id, service: 'shop_api', act: { kind: 'backup', way: 'postgres' } } as DataWork;
    const started = await provider.data?.start(ref as never, 'm1' as MachineId, work, {} as never, signal);
    if (started) must(started);
    await clock.step(10_000);
    const { copies, machines } = worlds.read(cluster) ?? {};
    const { begunAt = 0, endsAt = 0 } = machines?.[0]?.helper ?? {};
    return { id: copies?.at(-1)?.id, bytes: copies?.at(-1)?.bytes ?? 0, durationMs: endsAt - begunAt };
  }
  const [first, second] = [await backUp('a'), await backUp('b')];
  expect(first.id).toMatch(/^[0-9a-f]{64}$/);
  expect(second.bytes).toBeGreaterThan(first.bytes);
  expect(second.durationMs).toBeGreaterThan(first.durationMs);
});

it('a database logs queries instead of HTTP requests', async () => {
  const { clock, provider, cluster, history } = await deployed({ image: 'postgres:17' });
  await clock.step(10_000);
  const container = { node: 'm1', containerId: (await history())[0]?.containerId ?? '' };
  let log = '';
  const request = { tail: 10, follow: false };
  await provider.services?.logs(
    cluster,
    container,
    request,
    async (entries) => {
      log += entries.map(({ text }) => text).join('\n');
    },
    signal,
  );
  expect(log).toContain('SELECT');
  expect(log).not.toContain('GET');
});
