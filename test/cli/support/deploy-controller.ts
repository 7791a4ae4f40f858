import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram } from '../../../src/base/run-program.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { createInbox } from '../../../src/controller/store/inbox.ts';
import { expand } from '../../../src/model/desired.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { SOURCE } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createOutput } from './cli-context.ts';
import { aProject, specOf } from './compose-project.ts';
import { aController, put } from './status-builder.ts';

/** A project, and the Ready cluster `demo`, whose controller reconciles the specs directory whenever a command sleeps. */
export async function aProjectWithController(files: Readonly<Record<string, string>> = {}, writer = '0.9') {
  const project = await aProject(files, specOf('demo'));
  const { dir, context } = project.harness;
  const sim = createSimulatedController();
  await mkdir(join(dir, '.skep'));
  const inbox = createInbox(join(dir, '.skep'), sim.ports.sink);
  const stacks = createStacks({ specs: join(dir, 'clusters'), state: join(dir, '.skep'), env: {}, run: runProgram });
  Object.assign(sim.ports, { writer, stacks, intentDone: inbox.remove });

  async function reconcile(passes = 1): Promise<void> {
    for (let i = 0; i < passes; i++) {
      const spec = checkSpec('prod.yaml', project.read('prod.yaml'), 'demo');
      sim.say({ kind: 'document', desired: expand(spec, { ...SOURCE, path: 'prod.yaml' }) });
      sim.intents.splice(0, sim.intents.length, ...(await inbox.list()).map(({ intent }) => intent));
      await sim.pass();
      await sim.clock.step(2_000);
      await put(dir, 'status/demo.json', sim.status());
      const beatAt = new Date(sim.clock.now()).toISOString();
      await put(dir, 'status/_controller.json', aController({ version: `${writer}.0`, beatAt }));
    }
  }
  do await reconcile();
  while (sim.status().status.phase !== 'Ready');

  /** Returns the exit code, and the output of this command alone. */
  async function run(...argv: readonly string[]) {
    const output = createOutput();
    // A command takes a failed sleep for an interrupt, and would poll forever because the time no longer advances.
    const failure = new AbortController();
    const clock = { ...sim.clock, sleep: () => reconcile().catch((error) => failure.abort(error)) };
    const signal = AbortSignal.any([context.signal, failure.signal]);
    const code = await runCli(argv, { ...context, clock, signal, stdout: output, stderr: output });
    failure.signal.throwIfAborted();
    return { code, output: output.text() };
  }
  return {
    ...{ ...project, sim, reconcile, run },
    deploy: (...flags: string[]) => run('deploy', 'demo', 'My.Shop', '--yes', ...flags),
    stack: (name = 'myshop') => sim.status().status.stacks?.find((stack) => stack.name === name),
  };
}
