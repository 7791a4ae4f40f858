import { resolve } from 'node:path';
import type { PluginTest, PluginTestFinding, PluginTestRequest } from '../../../model/plugin-test.ts';
import { DEFAULT_PLUGIN_DIR, findPlugin } from '../program/find-program.ts';
import type { PluginMachine } from '../program/protocol.ts';
import {
  CHECKS_BEFORE_CREATE,
  CHECKS_WITH_MACHINE,
  checkEmptyListing,
  createTestMachine,
  FINAL_CHECKS,
  LISTING_CHECK,
  LOGIN,
} from './checks.ts';
import {
  CheckFailed,
  CheckSkipped,
  createPluginSession,
  type PluginSession,
  type PluginSessionOptions,
} from './session.ts';

interface PluginTestOptions extends Pick<PluginSessionOptions, 'env' | 'clock' | 'run'> {
  /** The base directory for a relative plugin path. */
  readonly cwd: string;
}

/** The total number of machines that a test creates. */
const MACHINES = 13;

/** Returns null if the plugin does not exist. */
export function createPluginTest(
  request: PluginTestRequest,
  { cwd, ...options }: PluginTestOptions,
): PluginTest | null {
  const { program, logsIn } = request;
  const isPath = program.includes('/');
  const file = findPlugin(program, isPath ? cwd : resolve(options.env.SKEP_PROGRAMS || DEFAULT_PLUGIN_DIR));
  if (file === null) return null;
  const session = createPluginSession({ ...request, ...options, file });
  return {
    steps: async (signal) => [
      `skep creates a machine with ${program}${logsIn ? ', and logs in to it' : ''}`,
      `skep creates ${MACHINES - 1} more, one at a time, and kills the plugin mid-request${await priceOfAll(session, request, signal)}`,
      `skep deletes everything tagged skep-owner=${session.owner}`,
    ],
    run: (onFinding, signal) => run(session, logsIn, onFinding, signal),
    clean: (signal) => clean(session, signal),
  };
}

/** Returns an empty string if the plugin reports no price. */
async function priceOfAll(
  session: PluginSession,
  { settings, zone }: PluginTestRequest,
  signal: AbortSignal,
): Promise<string> {
  const response = await session.send({ do: 'about' }, signal);
  if (!('about' in response) || response.about.sizeIn === null) return '';
  const { sizes, sizeIn } = response.about;
  const size = sizes.find(
    (entry) => entry.name === settings[sizeIn] && (zone === null || (entry.zone ?? zone) === zone),
  );
  if (!size?.perHour || size.currency === null) return '';
  return `; total cost: ${(size.perHour * MACHINES).toFixed(2)} ${size.currency} if each is billed for one hour`;
}

async function run(
  session: PluginSession,
  logsIn: boolean,
  onFinding: (finding: PluginTestFinding) => void,
  signal: AbortSignal,
): Promise<void> {
  /** Returns undefined if the check failed or was skipped. */
  async function runCheck<T>(check: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      const result = await work();
      onFinding({ check, level: 'good', saw: null });
      return result;
    } catch (error) {
      if (!(error instanceof CheckFailed || error instanceof CheckSkipped)) throw error;
      onFinding({ check, level: error instanceof CheckFailed ? 'wrong' : 'skipped', saw: error.message });
      return undefined;
    }
  }
  // Without a working listing, created machines could not be found again.
  if (!(await runCheck(LISTING_CHECK, () => checkEmptyListing(session, signal)))) return;
  for (const { description, run: check } of CHECKS_BEFORE_CREATE)
    await runCheck(description, () => check(session, signal, undefined as never));
  const testMachine = await runCheck('creates a machine and lists it with its tags', () =>
    createTestMachine(session, signal),
  );
  if (testMachine === undefined) return;
  for (const { description, run: check } of [...CHECKS_WITH_MACHINE, ...(logsIn ? [LOGIN] : []), ...FINAL_CHECKS])
    await runCheck(description, () => check(session, signal, testMachine));
}

async function clean(session: PluginSession, signal: AbortSignal): Promise<readonly string[]> {
  const { requested, unanswered, owner } = session;
  if (requested.size === 0) return [];
  // A recently requested machine may be listed late.
  const isComplete = (names: readonly string[]): boolean => [...unanswered].every((name) => names.includes(name));
  const leftovers: string[] = [];
  const report = ({ name, id }: PluginMachine, reason: string) => leftovers.push(`machine ${name} (${id}): ${reason}`);
  for (const machine of await session.waitForListing(
    (machines) => isComplete(machines.map(({ name }) => name)),
    signal,
  )) {
    // A faulty plugin may list unrelated machines with this tag.
    if (!requested.has(machine.name)) report(machine, 'tagged for this test, but never requested by it');
    else
      await session.delete(machine, signal).catch((error) => {
        if (!(error instanceof CheckFailed)) throw error;
        report(machine, error.message);
      });
  }
  const response = await session.sendWithRetry({ do: 'end', cluster: owner }, signal);
  if ('error' in response && response.error.kind !== 'unsupported')
    leftovers.push(`resources created with the first machine: ${response.error.message}`);
  return leftovers;
}
