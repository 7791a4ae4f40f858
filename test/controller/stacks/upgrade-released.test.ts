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

/** A fixture has the files that an earlier skep pushed, and the simulated cluster on which it deployed them. */
async function anUpgradedController(path: string) {
  const fixture = new URL(`../../fixtures/${path}/`, import.meta.url).pathname;
  const readFixture = (name: string) => JSON.parse(readFileSync(join(fixture, name), 'utf8'));
  const home = temporaryDirectory();
  mkdirSync(join(home, 'worlds'));
  cpSync(join(fixture, 'world.json'), join(home, 'worlds/demo.json'));
  const clock = createFakeClock(readFixture('world.json').at + 3_600_000);
  const random = seededRandom(1);
  const worlds = createWorldStore({ at: join(home, 'worlds'), clock, random });
  const sim = createSimulatedController(1, {
    clock,
    over: () => createSimulatedProvider({ owner: 'me', clock, worlds, random }),
  });
  const specs = join(home, 'files/current/project');
  const stacks = createStacks({ specs, state: join(home, 'state'), env: {}, run: runProgram });
  Object.assign(sim.ports, { writer: '0.13', term: 100, stacks });
  const store = await openFileSets(join(home, 'files'));
  const stored: FileSet = fileSetSchema.parse(readFixture('file-set.json'));
  const workload = () => {
    const { services, tasks } = worlds.read(sim.cluster)?.swarms[0] ?? {};
    return structuredClone({ services, tasks });
  };
  const before = workload();
  expect(before.services).toHaveLength(2);

  async function expectUnchanged(set: FileSet): Promise<void> {
    await store.activate(set);
    for (const desired of (await sourceOf(specs).list()).documents.values()) sim.say({ kind: 'document', desired });
    for (let pass = 0; pass < 5; pass++) {
      await sim.pass();
      await clock.step(2_000);
      expect(sim.status().status.stacks).toMatchObject([{ name: 'shop', state: 'Healthy' }]);
    }
    expect(workload()).toEqual(before);
  }
  return { home, clock, sim, stored, expectUnchanged };
}

describe.each(['0.10', '0.11', '0.12'])('a released stack of skep %s, with a database and secrets', (version) => {
  it('restarts nothing at the upgrade, and keeps its release', async () => {
    const { sim, stored, expectUnchanged } = await anUpgradedController(`v${version}/released-stack`);
    await expectUnchanged(stored);
    expect(sim.status().status.stacks?.[0]?.release).toMatchObject({ releasedBy: 'ana' });
  });
});

describe('a built stack of skep 0.9', () => {
  it.each([
    ['has', /^$/],
    ['lacks', / +built: .*\n/],
  ])('restarts nothing at the upgrade, or when a clone that %s its `built` adds `released`', async (_, dropped) => {
    const { home, clock, sim, stored, expectUnchanged } = await anUpgradedController('v0.9/built-stack');
    let set = stored;
    await expectUnchanged(set);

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
    await pushFiles(destination, request, paths, { env: {}, clock, signal: sim.ports.signal });
    await expectUnchanged(set);
    expect(sim.status().status.stacks?.[0]?.release).toEqual({ releasedBy: 'ada' });
  });
});
