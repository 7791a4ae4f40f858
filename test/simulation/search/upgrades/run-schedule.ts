import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { runProgram } from '../../../../src/base/run-program.ts';
import { createStacks } from '../../../../src/controller/stacks/stacks.ts';
import { openFileSets } from '../../../../src/controller/store/file-sets.ts';
import { expand } from '../../../../src/model/desired.ts';
import { fileSetSchema } from '../../../../src/model/installed/file-set.ts';
import { EARLIER_PROJECTS, translationOf } from '../../../compose/support/earlier-projects.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';
import { SOURCE } from '../../../support/planner/builders.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';
import { removeFolder } from '../../../support/remove-folder.ts';

/** Upgrades from skep 0.9 and 0.10. The stories are not drawn: they are the entries and records that those versions wrote. */

export const UPGRADE_INVARIANTS = {
  I6: 'entries and records of skep 0.9 and 0.10 give the same translation, no step and no hold for a healthy stack',
};

const readFixture = async (name: string) =>
  JSON.parse(await readFile(new URL(`../../../fixtures/${name}`, import.meta.url), 'utf8'));

async function changedTranslations(from: string): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const { version, entry, translation } of EARLIER_PROJECTS)
    if (version === from && (await translationOf(entry)) !== translation)
      problems.push(`the project ${entry.name} has another translation`);
  return problems;
}

async function disturbancesOfHealthyStack(fixture: string): Promise<readonly string[]> {
  const home = await mkdtemp(join(tmpdir(), 'skep-'));
  try {
    const world = await readFixture(`${fixture}/world.json`);
    await (await openFileSets(join(home, 'files'))).activate(
      fileSetSchema.parse(await readFixture(`${fixture}/file-set.json`)),
    );
    const sim = createSimulatedController(1, { clock: createFakeClock(world.at + 3_600_000) });
    await sim.worlds.change(sim.cluster, null, sim.ports.signal, (draft) => {
      draft.world = world;
    });
    const problems: string[] = [];
    const stacks = createStacks({
      specs: join(home, 'files/current/project'),
      state: join(home, 'state'),
      env: {},
      run: runProgram,
    });
    stacks.start = (_ref, _provider, { kind }) => void problems.push(`the stack gets the step ${kind}`);
    Object.assign(sim.ports, { writer: '0.13', term: 100, stacks });
    sim.say({ kind: 'document', desired: expand(world.record.spec, SOURCE) });
    const servicesNow = () => structuredClone(sim.worlds.read(sim.cluster)?.swarms[0]?.services);
    const services = servicesNow();
    for (let pass = 0; pass < 3; pass++) {
      await sim.pass();
      await sim.clock.step(2_000);
      const { state, because } = sim.status().status.stacks?.[0] ?? {};
      if (state !== 'Healthy') problems.push(`the stack is ${state}: ${because}`);
    }
    if (!isDeepStrictEqual(services, servicesNow())) problems.push('a service is updated');
    return problems;
  } finally {
    await removeFolder(home);
  }
}

const CHECKS = {
  entries: () => changedTranslations('0.9'),
  record: () => disturbancesOfHealthyStack('v0.9/built-stack'),
  'entries of 0.10': () => changedTranslations('0.10'),
  'record of 0.10': () => disturbancesOfHealthyStack('v0.10/released-stack'),
};
const STORIES = Object.keys(CHECKS) as (keyof typeof CHECKS)[];

export async function checkScenario(scenario: keyof typeof CHECKS) {
  return { scenario, broken: (await CHECKS[scenario]()).map((why) => ({ invariant: 'I6', why })) };
}

export const runSchedule = (seed: number) => checkScenario(STORIES[seed % STORIES.length] ?? 'entries');
