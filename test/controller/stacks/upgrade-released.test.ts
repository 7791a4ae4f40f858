import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.ts';
import { runProgram } from '../../../src/base/run-program.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { openFileSets } from '../../../src/controller/store/file-sets.ts';
import { type FileSet, fileSetSchema, filesOf } from '../../../src/model/installed/file-set.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import { createWorldStore } from '../../../src/providers/simulated/world-store.ts';
import { decodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { pushFiles } from '../../../src/spec-files/delivery/push.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { put, sourceOf, temporaryDirectory } from '../loop/support/specs.ts';

/** The files that skep 0.9.0 pushed for a built stack, and the simulated cluster on which it deployed them. */
const FIXTURE = new URL('../../fixtures/v0.9/built-stack/', import.meta.url).pathname;
const readFixture = (name: string) => JSON.parse(readFileSync(join(FIXTURE, name), 'utf8'));

describe('a built stack of skep 0.9', () => {
  it.each([
    ['has', /^$/],
    ['lacks', / +built: .*\n/],
  ])('restarts nothing at the upgrade, or when a clone that %s its `built` adds `released`', async (_, dropped) => {
    const home = temporaryDirectory();
    mkdirSync(join(home, 'worlds'));
    cpSync(join(FIXTURE, 'world.json'), join(home, 'worlds/demo.json'));
    const clock = createFakeClock(readFixture('world.json').at + 3_600_000);
    const random = seededRandom(1);
    const worlds = createWorldStore({ at: join(home, 'worlds'), clock, random });
    const sim = createSimulatedController(1, {
      clock,
      over: () => createSimulatedProvider({ owner: 'me', clock, worlds, random }),
    });
    const specs = join(home, 'files/current/project');
    const stacks = createStacks({ specs, state: join(home, 'state'), env: {}, run: runProgram });
    Object.assign(sim.ports, { writer: '0.10', term: 100, stacks });
    const store = await openFileSets(join(home, 'files'));
    let set: FileSet = fileSetSchema.parse(readFixture('file-set.json'));
    const workload = () => {
      const { services, tasks } = worlds.read(sim.cluster)?.swarms[0] ?? {};
      return structuredClone({ services, tasks });
    };
    const before = workload();
    expect(before.services).toHaveLength(2);

    async function expectUnchanged(): Promise<void> {
      await store.activate(set);
      for (const desired of (await sourceOf(specs).list()).documents.values()) sim.say({ kind: 'document', desired });
      for (let pass = 0; pass < 5; pass++) {
        await sim.pass();
        await clock.step(2_000);
        expect(sim.status().status.stacks).toMatchObject([{ name: 'shop', state: 'Healthy' }]);
      }
      expect(workload()).toEqual(before);
    }
    await expectUnchanged();

    const paths = { specs: join(home, 'clone'), status: join(home, 'status'), state: join(home, 'clone-state') };
    const text = decodeFile(filesOf(set)['project/demo.yaml']).replace(dropped, '');
    await put(join(paths.specs, 'demo.yaml'), `${text}      released: true\n`);
    async function putSet(next: FileSet): Promise<boolean> {
      set = next;
      return true;
    }
    const destination = objectDestination({ name: 'm1', get: async () => ({ set, etag: '' }), put: putSet }, clock);
    const located = await findClusterSpec('demo', paths);
    const request = { cluster: 'demo', located, settings: {}, force: true, by: 'bob' };
    await pushFiles(destination, request, paths, { env: {}, signal: sim.ports.signal });
    await expectUnchanged();
    expect(sim.status().status.stacks?.[0]?.release).toEqual({ releasedBy: 'ada' });
  });
});
