import { readFileSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { CliError } from '../../base/exit.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import type { Servers } from '../../providers/servers.ts';

const DIRECTORY = new URL('../../../programs/controller/', import.meta.url);
const SOURCE_COMMON = /^\. .*common\.sh"$/m;
const MINUTE = 60_000;

/** The scripts in programs/controller. Those that take the installation's lock may wait five minutes for it. */
const SCRIPTS = {
  survey: { limitMs: MINUTE, asUser: true },
  inspect: { limitMs: 2 * MINUTE },
  'allow-docker': { limitMs: MINUTE },
  'set-mtu': { limitMs: MINUTE },
  reach: { limitMs: MINUTE, asUser: true },
  report: { limitMs: MINUTE, asUser: true },
  authorize: { limitMs: MINUTE, asUser: true },
  'check-git': { limitMs: MINUTE },
  'check-logins': { limitMs: MINUTE },
  // A release is about 55 MB, which takes this long at 250 kbit/s.
  unpack: { limitMs: 30 * MINUTE },
  'set-up': { limitMs: 6 * MINUTE },
  start: { limitMs: 6 * MINUTE },
  upgrade: { limitMs: 10 * MINUTE },
  'roll-back': { limitMs: 7 * MINUTE },
  'hand-over': { limitMs: 7 * MINUTE },
  stop: { limitMs: 7 * MINUTE },
  export: { limitMs: 10 * MINUTE },
  'read-lease': { limitMs: 2 * MINUTE, asUser: true },
  'remove-lease': { limitMs: 2 * MINUTE, asUser: true },
  remove: { limitMs: 7 * MINUTE },
} as const;
export type ScriptName = keyof typeof SCRIPTS;

/** Runs skep as the service's user. */
export const WRAPPER = '/opt/skep-controller/current/programs/controller/as-service.sh';

/** The servers of one cluster, for the duration of one operation. */
export interface ServerAccess {
  readonly cluster: string;
  readonly servers: Servers;
  readonly signal: AbortSignal;
}

/** A script's KEY=VALUE lines. */
export interface ScriptOutput {
  /** Empty if the key is missing. */
  value(key: string): string;
  values(key: string): readonly string[];
}

export function scriptText(name: ScriptName, variables: Readonly<Record<string, string>> = {}): string {
  const read = (file: string): string => readFileSync(new URL(`${file}.sh`, DIRECTORY), 'utf8');
  const script = read(name).replace(SOURCE_COMMON, () => read('common'));
  return [...Object.entries(variables).map(([key, value]) => `${key}=${shellQuote(value)}`), script].join('\n');
}

/** Rejects with a `CliError` that names the server. */
export async function runOnServer(
  { servers, signal }: ServerAccess,
  machine: string,
  name: ScriptName,
  variables: Readonly<Record<string, string>> = {},
  more: { readonly input?: Readable; readonly limitMs?: number } = {},
): Promise<ScriptOutput> {
  const request = { ...SCRIPTS[name], script: scriptText(name, variables), ...more };
  const lines = (await onServer(machine, signal, servers.run(machine, request, signal))).split('\n');
  const values = (key: string): readonly string[] =>
    lines.flatMap((line) => (line.startsWith(`${key}=`) ? [line.slice(key.length + 1).trim()] : []));
  return { values, value: (key) => values(key)[0] ?? '' };
}

/** Turns the failure of a call to a server into a `CliError` that names the server. */
export const onServer = <T>(machine: string, signal: AbortSignal, call: Promise<T>): Promise<T> =>
  call.catch((error: Error) => {
    signal.throwIfAborted();
    throw new CliError(`${machine}: ${error.message}`);
  });

/** Runs `step` for all items at once, and returns the messages of the `CliError`s once every step has finished. */
export async function failuresOf<T>(items: readonly T[], step: (item: T) => Promise<unknown>): Promise<string[]> {
  const results = await Promise.allSettled(items.map(step));
  return results.flatMap((result) => {
    if (result.status === 'fulfilled') return [];
    if (result.reason instanceof CliError) return [result.reason.message];
    throw result.reason;
  });
}

/** Like `failuresOf`, but rejects with all failures. */
export async function onEach<T>(items: readonly T[], step: (item: T) => Promise<unknown>): Promise<void> {
  const failures = await failuresOf(items, step);
  if (failures.length > 0) throw new CliError(failures.join('\n'));
}
