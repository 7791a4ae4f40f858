import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext } from '../../../src/cli/context.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import { createInbox } from '../../../src/controller/store/inbox.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { aCluster, namesOf, reconcileFor, type SimulatedController } from '../../support/planner/healing.ts';
import { type CliHarness, createCliHarness } from './cli-context.ts';
import { aController, put } from './status-builder.ts';

/** The commands beside a controller that keeps a cluster in a simulated world: what they leave in the inbox, it takes up. */
export interface Workspace {
  readonly sim: SimulatedController;
  readonly harness: CliHarness;
  /** Runs a command line, the controller passing meanwhile. */
  run(...argv: readonly string[]): Promise<number>;
  intents(): Promise<readonly string[]>;
}

interface Overrides {
  readonly answer?: string | null;
  readonly provider?: (raw: Provider) => Provider;
  readonly managers?: 1 | 3 | 5;
}

export const createCliWithController = async ({ managers = 3, ...overrides }: Overrides = {}): Promise<Workspace> =>
  createCliBeside(await aCluster({ managers, workers: { web: 1 } }), overrides);

export async function createCliBeside(
  sim: SimulatedController,
  { answer = null, provider = (raw) => raw }: Overrides = {},
): Promise<Workspace> {
  const asked = { ...provider(sim.provider), close: async () => {} };
  const harness = await createCliHarness({ provider: async () => asked, ask: async () => answer });
  const context: CliContext = { ...harness.context, clock: sim.clock };
  await mkdir(join(harness.dir, '.skep'));
  const inbox = createInbox(join(harness.dir, '.skep'), sim.ports.sink);
  Object.assign(sim.ports, { intentDone: inbox.remove });
  sim.hooks.beforePass = async () => {
    sim.intents.splice(0, sim.intents.length, ...(await inbox.list()).map(({ intent }) => intent));
  };
  const pass = async (): Promise<void> => {
    await sim.pass();
    // In one move, as the controller does it: the command reads meanwhile.
    await put(harness.dir, 'status/.next', sim.status());
    await rename(join(harness.dir, 'status/.next'), join(harness.dir, 'status/demo.json'));
    await put(harness.dir, 'status/.next', aController({ beatAt: new Date(sim.clock.now()).toISOString() }));
    await rename(join(harness.dir, 'status/.next'), join(harness.dir, 'status/_controller.json'));
  };
  return {
    sim,
    harness,
    async run(...argv) {
      let code: number | null = null;
      await pass();
      const running = runCli(argv, context).then((answered) => {
        code = answered;
      });
      await sim.clock.settle();
      while (code === null) {
        await pass();
        await sim.clock.step(500);
      }
      await running;
      return code;
    },
    intents: async () =>
      (await readdir(join(harness.dir, '.skep/intents')).catch(() => [])).filter((n) => n.endsWith('.json')),
  };
}

export async function lose(workspace: Workspace, count: number): Promise<readonly MachineId[]> {
  const { sim } = workspace;
  const managers = await namesOf(sim, 'managers');
  for (const id of managers.slice(0, count)) await sim.acts.removeMachine(sim.cluster, id);
  await reconcileFor(sim, 60_000);
  return managers;
}

export const said = ({ harness }: Workspace): string => harness.stdout.text() + harness.stderr.text();
