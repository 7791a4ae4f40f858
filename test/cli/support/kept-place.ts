import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext } from '../../../src/cli/context.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import { createInbox } from '../../../src/controller/store/inbox.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { aCluster, type Keeper, keepFor, namesOf } from '../../support/planner/healing.ts';
import { type Bench, createBench } from './cli-context.ts';
import { aController, put } from './status-builder.ts';

/** The commands beside a controller that keeps a cluster in a simulated world: what they leave in the inbox, it takes up. */
export interface Place {
  readonly keeper: Keeper;
  readonly bench: Bench;
  /** Runs a command line, the controller passing meanwhile. */
  run(...argv: readonly string[]): Promise<number>;
  intents(): Promise<readonly string[]>;
}

interface Wish {
  readonly answer?: string | null;
  readonly provider?: (raw: Provider) => Provider;
  readonly managers?: 1 | 3 | 5;
}

export async function aPlace({ answer = null, provider = (raw) => raw, managers = 3 }: Wish = {}): Promise<Place> {
  const keeper = await aCluster({ managers, workers: { web: 1 } });
  const asked = { ...provider(keeper.provider), close: async () => {} };
  const bench = await createBench({ provider: async () => asked, ask: async () => answer });
  const context: CliContext = { ...bench.context, clock: keeper.clock };
  await mkdir(join(bench.dir, '.skep'));
  const inbox = createInbox(join(bench.dir, '.skep'), keeper.ports.sink);
  Object.assign(keeper.ports, { intentDone: inbox.remove });
  keeper.hooks.beforePass = async () => {
    keeper.intents.splice(0, keeper.intents.length, ...(await inbox.list()).map(({ intent }) => intent));
  };
  const pass = async (): Promise<void> => {
    await keeper.pass();
    // In one move, as the controller does it: the command reads meanwhile.
    await put(bench.dir, 'status/.next', keeper.status());
    await rename(join(bench.dir, 'status/.next'), join(bench.dir, 'status/demo.json'));
    await put(bench.dir, 'status/.next', aController({ beatAt: new Date(keeper.clock.now()).toISOString() }));
    await rename(join(bench.dir, 'status/.next'), join(bench.dir, 'status/_controller.json'));
  };
  return {
    keeper,
    bench,
    async run(...argv) {
      let code: number | null = null;
      await pass();
      const running = runCli(argv, context).then((answered) => {
        code = answered;
      });
      await keeper.clock.settle();
      while (code === null) {
        await pass();
        await keeper.clock.step(500);
      }
      await running;
      return code;
    },
    intents: async () =>
      (await readdir(join(bench.dir, '.skep/intents')).catch(() => [])).filter((n) => n.endsWith('.json')),
  };
}

export async function lose(place: Place, count: number): Promise<readonly MachineId[]> {
  const { keeper } = place;
  const managers = await namesOf(keeper, 'managers');
  for (const id of managers.slice(0, count)) await keeper.acts.removeMachine(keeper.cluster, id);
  await keepFor(keeper, 60_000);
  return managers;
}

export const said = ({ bench }: Place): string => bench.stdout.text() + bench.stderr.text();
