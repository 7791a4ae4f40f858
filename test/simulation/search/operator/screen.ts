import { spawn } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { seededRandom } from '../../../../src/base/random.ts';
import type { CliContext } from '../../../../src/cli/context.ts';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { enqueueIntent } from '../../../../src/controller/store/inbox.ts';
import { noFaults } from '../../../../src/providers/simulated/faults.ts';
import { createSimulatedHosts } from '../../../../src/providers/simulated/hosts/provider.ts';
import { createSimulatedProvider } from '../../../../src/providers/simulated/provider.ts';
import type { Controllers } from '../../../../src/simulation/controllers.ts';
import type { Simulation } from '../../../../src/simulation/simulation.ts';
import { createApp } from '../../../../src/web/app.ts';
import type { Desk } from './desk.ts';

/** What the operator sees of skep: the command line and the web page, as they ship. */
export interface Screen {
  /** Types a command of skep, and confirms each prompt. */
  type(argv: readonly string[]): Promise<Answer>;
  /** @param form sent from the page; missing: the page is only opened */
  open(path: string, form?: Readonly<Record<string, string>>): Promise<string>;
}

export interface Answer {
  readonly code: number;
  readonly text: string;
}

const TOKEN = 'o'.repeat(32);
/** Lines that are not broken. */
const COLUMNS = 4_000;

export function createScreen(sim: Simulation, desk: Desk, crew: Controllers): Screen {
  const random = seededRandom(sim.random.next() * 2 ** 32);
  const never = async (): Promise<never> => {
    throw new Error('this is not simulated');
  };
  const paths = { specs: join(desk.at, 'clusters'), status: join(desk.at, 'status'), state: join(desk.at, '.skep') };

  function contextFor(write: (text: string) => void): CliContext {
    const out = { write, isTTY: false, columns: () => COLUMNS, rows: () => 50, closed: new AbortController().signal };
    return {
      stdout: out,
      isStdinTTY: false,
      stderr: out,
      env: { USER: 'ops', SKEP_OWNER: crew.owner(), COLUMNS: String(COLUMNS) },
      cwd: desk.at,
      clock: desk.clock,
      random,
      version: '0.4.0',
      pid: 1,
      signal: new AbortController().signal,
      spawn,
      ask: async (question) => /To delete (\S+), type its name/.exec(question)?.[1] ?? 'yes',
      defaultOwner: crew.owner,
      provider: async (_kind, owner) =>
        (sim.hasHosts ? createSimulatedHosts : createSimulatedProvider)({
          owner,
          clock: desk.clock,
          worlds: sim.worlds,
          random,
          faults: noFaults,
        }),
      servesHost: async () => false,
      // One of this owner runs already, or is started again by itself.
      runController: async ({ owner }) => {
        if (owner !== crew.owner()) crew.startAs(owner);
        return 0;
      },
      runAgent: never,
      sharedState: never,
      hostPreflight: never,
      servers: never,
      pluginTest: never,
      awsAccount: never,
      openRegion: never,
      simulate: never,
    };
  }

  return {
    type: (argv) =>
      desk.use(async () => {
        let text = '';
        const code = await runCli(
          argv,
          contextFor((more) => {
            text += more;
          }),
        );
        return { code, text };
      }),
    open: (path, form) =>
      desk.use(async () => {
        await mkdir(paths.state, { recursive: true });
        await writeFile(join(paths.state, 'web-token'), `act ops ${TOKEN}\n`);
        // A page is drawn anew when its files changed. Files of one moment look alike, so each look has an app of its own.
        const app = createApp({
          paths,
          clock: desk.clock,
          version: '0.4.0',
          sink: { emit: () => {} },
          metrics: { read: async () => ({ contentType: 'text/plain', text: '' }) },
          queueIntent: (pending) => enqueueIntent(paths.state, pending),
          isWaiting: async () => false,
          events: async () => [],
        });
        const headers = { host: 'localhost:7537', authorization: `Bearer ${TOKEN}`, 'sec-fetch-site': 'same-origin' };
        // The page draws an id for each form. This one is drawn from the seed.
        const request: RequestInit = form
          ? { method: 'POST', headers, body: new URLSearchParams({ ...form, id: random.id(24) }) }
          : { method: 'GET', headers };
        const answered = await app.request(`/${path}`, request, {
          incoming: { socket: { remoteAddress: '127.0.0.1', localPort: 7537 } },
        });
        return answered.text();
      }),
  };
}
