import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { createStacks } from '../../../../../src/controller/stacks/stacks.ts';
import type { World } from '../../../../../src/providers/simulated/world.ts';
import type { Stacks } from '../../../../../src/providers/stacks.ts';
import { generatedComposeRenderer as renderer } from '../../../../../src/simulation/stacks/compose.ts';
import { createFakeClock } from '../../../../support/fake-clock.ts';
import { createSimulatedController } from '../../../../support/planner/simulated-controller.ts';

/**
 * Each file is a simulated cluster as 59ce9e74 left it, during a release of `migrate` and `web` or during its rollback.
 * `unsent` is the moment between the write of the record and the request to Docker, and `sent` the one after that request.
 */
const FIXTURES = new URL('../../../../fixtures/v0.7/deployments/', import.meta.url).pathname;

const imagesIn = (world: World | null) => world?.swarms[0]?.services.map(({ image }) => image).sort();

describe('a deployment or rollback that skep 0.7 left in progress', () => {
  it.each(readdirSync(FIXTURES))('finishes, and submits no service twice: %s', async (file) => {
    const { world } = JSON.parse(readFileSync(FIXTURES + file, 'utf8')) as { world: World };
    const before = imagesIn(world);
    const sim = createSimulatedController(1, { clock: createFakeClock(world.at) });
    const run = () => Promise.reject(new Error('there is no program'));
    Object.assign(sim.ports, { writer: '0.8', stacks: createStacks({ specs: '/', env: {}, run, renderer }) });
    sim.declare({ workers: { web: 1 }, spec: { stacks: world.record?.spec.spec.stacks } });
    await sim.worlds.change(sim.cluster, null, AbortSignal.any([]), (draft) => {
      draft.world = world;
    });
    const { calls } = vi.spyOn(sim.provider.stacks as Stacks, 'deploy').mock;
    for (let seconds = 0; seconds < 60; seconds += 2) {
      await sim.pass();
      await sim.clock.step(2_000);
    }
    const isRollback = file.includes('rollback');
    const changed = ['migrate:2', isRollback ? 'web:1' : 'web:2'];
    expect(imagesIn(sim.worlds.read(sim.cluster))).toEqual(['db:1', ...changed]);
    expect(sim.status().status.stacks?.[0]).toMatchObject(
      isRollback ? { state: 'RolledBack', rollback: { isComplete: true } } : { state: 'Healthy' },
    );
    const outstanding = changed.filter((image) => !before?.includes(image));
    expect(calls.flatMap(([, services]) => services.map(({ name }) => name))).toEqual(
      outstanding.map((image) => `shop_${image.split(':')[0]}`),
    );
  });
});
