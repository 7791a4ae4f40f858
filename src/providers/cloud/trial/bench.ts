import { randomBytes } from 'node:crypto';
import type { Clock } from '../../../base/clock.ts';
import type { PluginTestRequest } from '../../../model/plugin-test.ts';
import { type HostKey, newHostKey } from '../host-key.ts';
import type { ListedMachine, ProgramAnswer, Request } from '../program/protocol.ts';
import { type ProgramFile, runProgram } from '../program/run-program.ts';
import { tagsFor } from '../tags.ts';
import { userDataOf } from '../user-data.ts';

/** The listing lag that skep tolerates. */
const MAX_LISTING_LAG_MS = 60_000;
/** How long a request is retried while the cloud is busy with earlier ones. */
const BUSY_RETRY_BUDGET_MS = 300_000;
const PAUSE_MS = 2_000;
/** Maximum attempts for a request with an inconclusive response, such as an HTTP 500 from the cloud. */
const MAX_ATTEMPTS = 3;

/** The plugin violates docs/guides/clouds.md. */
export class CheckFailed extends Error {}
/** The check cannot determine whether the plugin conforms. */
export class CheckSkipped extends Error {}

/** The machine that most checks use. */
export interface TestMachine {
  readonly machine: ListedMachine;
  /** In `known_hosts` format. */
  readonly hostKey: string;
  /** How long the plugin took to create it. */
  readonly tookMs: number;
}

/** Overrides for a request and for how the plugin is run. */
interface RequestOverrides {
  readonly owner?: string;
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Extra fields that no plugin knows. */
  readonly more?: object;
  /** When the plugin is terminated, in ms after its start. */
  readonly endAfterMs?: number;
  /** The grace period before it is killed. */
  readonly graceMs?: number;
}

export interface BenchOptions extends Pick<PluginTestRequest, 'settings' | 'zone'> {
  readonly file: ProgramFile;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Lets tests run a plugin in-process. */
  readonly run?: typeof runProgram;
}

/** The harness through which the conformance checks drive the plugin. */
export interface Bench {
  readonly owner: string;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly settings: Readonly<Record<string, unknown>>;
  /** The key that skep uses to log in to the machines. */
  readonly login: HostKey;
  /** All output of the plugin so far. */
  heard(): string;
  /** The private keys that the plugin must not print. */
  readonly secrets: readonly string[];
  /** The names of the requested machines. */
  readonly asked: ReadonlySet<string>;
  /** The requested machines for which the plugin gave no conclusive response. */
  readonly unanswered: ReadonlySet<string>;
  ask(request: Request, signal: AbortSignal, how?: RequestOverrides): Promise<ProgramAnswer>;
  /** Retries while the cloud is busy or the response is inconclusive, as skep does. */
  insist(request: Request, signal: AbortSignal): Promise<ProgramAnswer>;
  /** Builds a create request for a machine whose name ends in `name`, with its host key. */
  order(name: string): { readonly request: Extract<Request, { do: 'create' }>; readonly hostKey: HostKey };
  /** Lists the machines that have this trial's tag. */
  ours(signal: AbortSignal): Promise<readonly ListedMachine[]>;
  /** Polls the listing until `isSo` holds or the lag limit passes, and returns the trial's machines. */
  listed(isSo: (ours: readonly ListedMachine[]) => boolean, signal: AbortSignal): Promise<readonly ListedMachine[]>;
  delete(machine: Pick<ListedMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void>;
  /**
   * Waits out the longest listing lag seen so far, then deletes and returns the machines with this name prefix. Call
   * this after deleting them: any that remain are duplicates.
   */
  latecomers(prefix: string, signal: AbortSignal): Promise<readonly ListedMachine[]>;
}

export function createBench({ file, settings, zone, env, clock, run = runProgram }: BenchOptions): Bench {
  const owner = `trial-${randomBytes(3).toString('hex')}`;
  const login = newHostKey();
  const secrets = [login.privateKey];
  const asked = new Set<string>();
  const unanswered = new Set<string>();
  let said = '';
  /** The longest listing lag seen so far. */
  let latestMs = PAUSE_MS;

  async function ask(request: Request, signal: AbortSignal, how: RequestOverrides = {}): Promise<ProgramAnswer> {
    signal.throwIfAborted();
    const asker = { owner: how.owner ?? owner, settings: how.settings ?? settings };
    const limits = { limitMs: how.endAfterMs, graceMs: how.graceMs };
    const hear = (text: string): void => {
      said += text;
    };
    const options = { env: how.env ?? env, clock, hear, ...limits };
    if (request.do === 'create') {
      asked.add(request.machine.name);
      unanswered.add(request.machine.name);
    }
    const answer = await run(file, asker, { ...request, ...how.more }, options, signal);
    const isAnswered = !('error' in answer) || answer.error.kind !== 'unclear';
    if (request.do === 'create' && isAnswered) unanswered.delete(request.machine.name);
    signal.throwIfAborted();
    return answer;
  }

  async function insist(request: Request, signal: AbortSignal): Promise<ProgramAnswer> {
    const begun = clock.monotonic();
    for (let left = MAX_ATTEMPTS; ; ) {
      const answer = await ask(request, signal);
      if (!('error' in answer) || clock.monotonic() - begun > BUSY_RETRY_BUDGET_MS) return answer;
      if (answer.error.kind === 'unclear') left -= 1;
      if (left === 0 || !['busy', 'unclear'].includes(answer.error.kind)) return answer;
      await clock.sleep(answer.error.retryAfterMs ?? PAUSE_MS, signal);
    }
  }

  async function ours(signal: AbortSignal): Promise<readonly ListedMachine[]> {
    const answer = await insist({ do: 'list' }, signal);
    if ('listing' in answer) return answer.listing.machines.filter(({ tags }) => tags['skep-owner'] === owner);
    throw new CheckFailed(`list: ${'error' in answer ? answer.error.message : 'the plugin returned no machine list'}`);
  }

  async function listed(isSo: (ours: readonly ListedMachine[]) => boolean, signal: AbortSignal) {
    const begun = clock.monotonic();
    for (;;) {
      const machines = await ours(signal);
      if (isSo(machines)) latestMs = Math.max(latestMs, clock.monotonic() - begun);
      if (isSo(machines) || clock.monotonic() - begun > MAX_LISTING_LAG_MS) return machines;
      await clock.sleep(PAUSE_MS, signal);
    }
  }

  return {
    owner,
    clock,
    env,
    settings,
    login,
    secrets,
    asked,
    unanswered,
    heard: () => said,
    ask,
    insist,
    ours,
    listed,
    order(end) {
      const hostKey = newHostKey();
      secrets.push(hostKey.privateKey);
      const name = `${owner}-${end}`;
      const tags = tagsFor(owner, owner as never, { pool: 'web', zone: zone ?? '', hash: 'v1:trial' }, hostKey.tag);
      const userData = userDataOf({
        name,
        authorizedKeys: [login.publicKey],
        hostKey: hostKey.privateKey,
        engineConfig: {},
      });
      return { request: { do: 'create', machine: { name, zone, userData, tags } }, hostKey };
    },
    delete: remove,
    async latecomers(prefix, signal) {
      await clock.sleep(latestMs * 2, signal);
      const late = (await ours(signal)).filter(({ name, state }) => name.startsWith(prefix) && state !== 'deleting');
      for (const machine of late) await remove(machine, signal);
      return late;
    },
  };

  async function remove({ id, name }: Pick<ListedMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void> {
    const answer = await insist({ do: 'delete', machine: { id, name } }, signal);
    if ('error' in answer) throw new CheckFailed(`delete: ${answer.error.message}`);
    const isThere = (one: ListedMachine): boolean => one.id === id && one.state !== 'deleting';
    const left = await listed((machines) => !machines.some(isThere), signal);
    if (left.some(isThere)) throw new CheckFailed(`${name} is still listed a minute after it was deleted`);
  }
}
