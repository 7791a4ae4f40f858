import { randomBytes } from 'node:crypto';
import type { Clock } from '../../../base/clock.ts';
import type { PluginTestRequest } from '../../../model/plugin-test.ts';
import { type HostKey, newHostKey } from '../host-key.ts';
import type { PluginMachine, PluginRequest, PluginResponse } from '../program/protocol.ts';
import { type PluginCommand, runProgram } from '../program/run-program.ts';
import { tagsFor } from '../tags.ts';
import { userDataOf } from '../user-data.ts';

/** The listing lag that skep tolerates. */
const MAX_LISTING_LAG_MS = 60_000;
/** How long a request is retried while the cloud is busy with earlier ones. */
const BUSY_RETRY_BUDGET_MS = 300_000;
const PAUSE_MS = 2_000;
/** Maximum attempts for a request with an inconclusive response, such as an HTTP 500 from the cloud. */
const MAX_ATTEMPTS = 3;

/** The plugin violates docs/reference/cloud-plugins.md. */
export class CheckFailed extends Error {}
/** The check cannot determine whether the plugin conforms. */
export class CheckSkipped extends Error {}

/** The machine that most checks use. */
export interface TestMachine {
  readonly machine: PluginMachine;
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
  readonly extraFields?: object;
  /** When the plugin is terminated, in ms after its start. */
  readonly endAfterMs?: number;
  /** The grace period before it is killed. */
  readonly graceMs?: number;
}

export interface PluginSessionOptions extends Pick<PluginTestRequest, 'settings' | 'zone'> {
  readonly file: PluginCommand;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Lets tests run a plugin in-process. */
  readonly run?: typeof runProgram;
}

/** The harness through which the conformance checks drive the plugin. */
export interface PluginSession {
  readonly owner: string;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly settings: Readonly<Record<string, unknown>>;
  /** The key that skep uses to log in to the machines. */
  readonly login: HostKey;
  /** All output of the plugin so far. */
  output(): string;
  /** The private keys that the plugin must not print. */
  readonly secrets: readonly string[];
  /** The names of the requested machines. */
  readonly requested: ReadonlySet<string>;
  /** The requested machines for which the plugin gave no conclusive response. */
  readonly unanswered: ReadonlySet<string>;
  send(request: PluginRequest, signal: AbortSignal, overrides?: RequestOverrides): Promise<PluginResponse>;
  /** Retries while the cloud is busy or the response is inconclusive, as skep does. */
  sendWithRetry(request: PluginRequest, signal: AbortSignal): Promise<PluginResponse>;
  /** Builds a create request for a machine whose name ends in `name`, with its host key. */
  buildCreateRequest(name: string): {
    readonly request: Extract<PluginRequest, { do: 'create' }>;
    readonly hostKey: HostKey;
  };
  /** Lists the machines that have this test's tag. */
  listMachines(signal: AbortSignal): Promise<readonly PluginMachine[]>;
  /** Polls the listing until `predicate` holds or the lag limit passes, and returns the test's machines. */
  waitForListing(
    predicate: (machines: readonly PluginMachine[]) => boolean,
    signal: AbortSignal,
  ): Promise<readonly PluginMachine[]>;
  delete(machine: Pick<PluginMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void>;
  /**
   * Waits out the longest listing lag seen so far, then deletes and returns the machines with this name prefix. Call
   * this after deleting them: any that remain are duplicates.
   */
  deleteLateMachines(prefix: string, signal: AbortSignal): Promise<readonly PluginMachine[]>;
}

export function createPluginSession({
  file,
  settings,
  zone,
  env,
  clock,
  run = runProgram,
}: PluginSessionOptions): PluginSession {
  const owner = `trial-${randomBytes(3).toString('hex')}`;
  const login = newHostKey();
  const secrets = [login.privateKey];
  const requested = new Set<string>();
  const unanswered = new Set<string>();
  let output = '';
  /** The longest listing lag seen so far. */
  let longestLagMs = PAUSE_MS;

  async function send(
    request: PluginRequest,
    signal: AbortSignal,
    overrides: RequestOverrides = {},
  ): Promise<PluginResponse> {
    signal.throwIfAborted();
    const requester = { owner: overrides.owner ?? owner, settings: overrides.settings ?? settings };
    const limits = { limitMs: overrides.endAfterMs, graceMs: overrides.graceMs };
    const hear = (text: string): void => {
      output += text;
    };
    const options = { env: overrides.env ?? env, clock, hear, ...limits };
    if (request.do === 'create') {
      requested.add(request.machine.name);
      unanswered.add(request.machine.name);
    }
    const response = await run(file, requester, { ...request, ...overrides.extraFields }, options, signal);
    const isAnswered = !('error' in response) || response.error.kind !== 'unclear';
    if (request.do === 'create' && isAnswered) unanswered.delete(request.machine.name);
    signal.throwIfAborted();
    return response;
  }

  async function sendWithRetry(request: PluginRequest, signal: AbortSignal): Promise<PluginResponse> {
    const startedAt = clock.monotonic();
    for (let attemptsLeft = MAX_ATTEMPTS; ;) {
      const response = await send(request, signal);
      if (!('error' in response) || clock.monotonic() - startedAt > BUSY_RETRY_BUDGET_MS) return response;
      if (response.error.kind === 'unclear') attemptsLeft -= 1;
      if (attemptsLeft === 0 || !['busy', 'unclear'].includes(response.error.kind)) return response;
      await clock.sleep(response.error.retryAfterMs ?? PAUSE_MS, signal);
    }
  }

  async function listMachines(signal: AbortSignal): Promise<readonly PluginMachine[]> {
    const response = await sendWithRetry({ do: 'list' }, signal);
    if ('listing' in response) return response.listing.machines.filter(({ tags }) => tags['skep-owner'] === owner);
    throw new CheckFailed(
      `list: ${'error' in response ? response.error.message : 'the plugin returned no machine list'}`,
    );
  }

  async function waitForListing(predicate: (machines: readonly PluginMachine[]) => boolean, signal: AbortSignal) {
    const startedAt = clock.monotonic();
    for (;;) {
      const machines = await listMachines(signal);
      if (predicate(machines)) longestLagMs = Math.max(longestLagMs, clock.monotonic() - startedAt);
      if (predicate(machines) || clock.monotonic() - startedAt > MAX_LISTING_LAG_MS) return machines;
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
    requested,
    unanswered,
    output: () => output,
    send,
    sendWithRetry,
    listMachines,
    waitForListing,
    buildCreateRequest(suffix) {
      const hostKey = newHostKey();
      secrets.push(hostKey.privateKey);
      const name = `${owner}-${suffix}`;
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
    async deleteLateMachines(prefix, signal) {
      await clock.sleep(longestLagMs * 2, signal);
      const late = (await listMachines(signal)).filter(
        ({ name, state }) => name.startsWith(prefix) && state !== 'deleting',
      );
      for (const machine of late) await remove(machine, signal);
      return late;
    },
  };

  async function remove({ id, name }: Pick<PluginMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void> {
    const response = await sendWithRetry({ do: 'delete', machine: { id, name } }, signal);
    if ('error' in response) throw new CheckFailed(`delete: ${response.error.message}`);
    const isListed = (machine: PluginMachine): boolean => machine.id === id && machine.state !== 'deleting';
    const remaining = await waitForListing((machines) => !machines.some(isListed), signal);
    if (remaining.some(isListed)) throw new CheckFailed(`${name} is still listed a minute after it was deleted`);
  }
}
