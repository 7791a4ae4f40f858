import { type Clock, SLEEP_CANCELLED } from '../../base/clock.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { type CloudBlock, settingsOf } from '../../model/cluster-spec/cloud-schema.ts';
import type { Problem } from '../../model/problem.ts';
import { unlessAborted } from '../remote/ssh/unless-aborted.ts';
import { createAccounts } from './accounts.ts';
import { costOfMachine } from './prices.ts';
import {
  type Catalog,
  type MachineListing,
  type MachineSettings,
  type MutationResult,
  type PluginError,
  type PluginRequest,
  type PluginResponse,
  type Requester,
  unclear,
} from './program/protocol.ts';
import { ownerTag } from './tags.ts';

/** How long a listing is cached. Clouds allow about one request per second per account. */
const LISTING_TTL_MS = 5_000;
/**
 * The cache lifetime for steps that change machines, which reuse only a listing that one of them requested. The steps
 * of one reconciliation thus share a listing that is newer than the one they were planned from.
 */
const MUTATION_LISTING_TTL_MS = 2_000;
/** A plugin may return a retry delay of 0. */
const MIN_RETRY_DELAY_MS = 1_000;
/** How long a cloud's catalog (`about`) is cached. */
const CATALOG_TTL_MS = 600_000;
/** How long a listing waits for the catalog. */
const CATALOG_WAIT_MS = 5_000;
/**
 * How long each request is retried while the cloud is busy and gives a retry delay. Short for listings, which block a
 * reconciliation.
 */
const BUSY_RETRY_BUDGET_MS = {
  list: 10_000,
  about: 0,
  end: 10_000,
  create: 60_000,
  delete: 60_000,
  start: 60_000,
} as const;

export interface CloudOptions {
  readonly owner: string;
  /** Sends one request to the named plugin. Never rejects. */
  readonly ask: PluginRunner;
  readonly clock: Clock;
}

export type PluginRunner = (
  program: string,
  requester: Requester,
  request: PluginRequest,
  closing: AbortSignal,
) => Promise<PluginResponse>;

/** An account's last listing. Times use the monotonic clock. */
interface LastList {
  readonly requestedAt: number;
  /** True if a step that changes machines requested it. */
  readonly isNew: boolean;
  /** When its cache lifetime starts: on completion, because a plugin may take longer than that lifetime. */
  readonly at: number;
  readonly listing: Promise<Result<MachineListing, Problem>>;
  /** The earliest time at which the cloud accepts another request. */
  readonly notBefore?: number;
}

/** A client for cloud provider plugins. */
export interface Cloud {
  /**
   * Lists all machines that skep tagged in the account. All clusters in the account share a listing. It includes prices
   * if the plugin reports them in time.
   * @param isNew do not reuse a listing that was used for planning
   */
  list(block: CloudBlock, signal: AbortSignal, isNew?: boolean): Promise<Result<MachineListing, Problem>>;
  /**
   * Creates, starts or deletes a machine, or removes a cluster's remaining resources. Continues if the caller stops
   * waiting; only `close` cancels it.
   * @param settings the machine's settings. Defaults to those in the spec
   */
  mutate(
    block: CloudBlock,
    request: Exclude<PluginRequest, { do: 'list' | 'about' }>,
    settings?: MachineSettings,
  ): Promise<Result<MutationResult, Problem>>;
  /** Terminates the running plugins and waits for them to exit. */
  close(): Promise<void>;
}

export function createCloud({ owner, ask: runPlugin, clock }: CloudOptions): Cloud {
  const closing = new AbortController();
  const running = new Set<Promise<unknown>>();
  /** By account. */
  const lists = new Map<string, LastList>();
  const accounts = createAccounts();
  /** By plugin, because the catalog is the same for all clusters. */
  const catalogs = new Map<string, { readonly at: number; readonly about: Promise<Catalog | null> }>();

  async function send(program: string, settings: MachineSettings, request: PluginRequest): Promise<PluginResponse> {
    const run = runPlugin(program, { owner: ownerTag(owner), settings }, request, closing.signal);
    running.add(run);
    return run.finally(() => running.delete(run));
  }

  /** Retries a request after the delay that a busy cloud specifies. */
  async function sendWithRetry(
    program: string,
    settings: MachineSettings,
    request: PluginRequest,
  ): Promise<PluginResponse> {
    const deadline = clock.monotonic() + BUSY_RETRY_BUDGET_MS[request.do];
    for (;;) {
      const response = await send(program, settings, request);
      const waitMs = 'error' in response && response.error.kind === 'busy' ? response.error.retryAfterMs : null;
      if (waitMs === null || clock.monotonic() + waitMs > deadline) return response;
      const isClosed = await clock.sleep(Math.max(waitMs, MIN_RETRY_DELAY_MS), closing.signal).then(
        () => false,
        () => true, // skep is shutting down
      );
      if (isClosed) return response;
    }
  }

  async function fetchListing(program: string, settings: MachineSettings): Promise<Result<MachineListing, Problem>> {
    const [response, about] = await Promise.all([
      sendWithRetry(program, settings, { do: 'list' }),
      catalogOf(program, settings),
    ]);
    if ('listing' in response) return ok(about === null ? response.listing : withPrices(response.listing, about));
    return fail(
      problemOf(program, 'error' in response ? response.error : unclear('the plugin returned no machine list').error),
    );
  }

  /** Returns null if the plugin does not report its catalog in time. */
  async function catalogOf(program: string, settings: MachineSettings): Promise<Catalog | null> {
    const last = catalogs.get(program);
    const isFresh = last !== undefined && clock.monotonic() - last.at < CATALOG_TTL_MS;
    const entry = isFresh ? last : { at: clock.monotonic(), about: fetchCatalog(program, settings) };
    catalogs.set(program, entry);
    const timer = new AbortController();
    const timeout = clock.sleep(CATALOG_WAIT_MS, timer.signal).catch(() => {}); // aborted when the catalog arrives
    const catalog = await Promise.race([entry.about, timeout.then(() => null)]);
    timer.abort(SLEEP_CANCELLED);
    return catalog;
  }

  async function fetchCatalog(program: string, settings: MachineSettings): Promise<Catalog | null> {
    const response = await send(program, settings, { do: 'about' });
    return 'about' in response ? response.about : null;
  }

  return {
    async list(block, signal, isNew = false) {
      signal.throwIfAborted();
      const { program } = block;
      const machine = settingsOf(block);
      const account = accounts.of(program, machine);
      const last = lists.get(account);
      const now = clock.monotonic();
      const isFresh =
        last &&
        (isNew ? last.isNew && now - last.requestedAt < MUTATION_LISTING_TTL_MS : now - last.at < LISTING_TTL_MS);
      if (last?.notBefore !== undefined && now < last.notBefore)
        return withRetryAfter(await last.listing, last.notBefore - now);
      const next = isFresh ? last : { requestedAt: now, isNew, at: now, listing: fetchListing(program, machine) };
      lists.set(account, next);
      const listing = await unlessAborted(next.listing, signal);
      if (next === last) return listing;
      const completedAt = clock.monotonic();
      const waitMs = !listing.ok && listing.problem.kind === 'throttled' ? listing.problem.retryAfterMs : null;
      if (lists.get(account) === next)
        lists.set(account, { ...next, at: completedAt, ...(waitMs !== null && { notBefore: completedAt + waitMs }) });
      if (listing.ok) accounts.learn(program, machine, listing.value);
      return listing;
    },
    async mutate(block, request, settings = settingsOf(block)) {
      const { program } = block;
      const response = await sendWithRetry(program, settings, request);
      lists.delete(accounts.of(program, settingsOf(block)));
      if ('done' in response) return ok(response.done);
      if (!('error' in response)) throw new Error(`unexpected response to ${request.do}`);
      // Most clouds have no cluster-wide resources.
      const hasNothingToRemove = request.do === 'end' && response.error.kind === 'unsupported';
      return hasNothingToRemove ? ok({ id: null }) : fail(problemOf(program, response.error));
    },
    async close() {
      closing.abort(new Error('closed'));
      await Promise.all(running);
    },
  };
}

function withRetryAfter(
  listing: Result<MachineListing, Problem>,
  retryAfterMs: number,
): Result<MachineListing, Problem> {
  if (listing.ok || listing.problem.kind !== 'throttled') return listing;
  return fail({ ...listing.problem, retryAfterMs });
}

function withPrices(listing: MachineListing, catalog: Catalog): MachineListing {
  const machines = listing.machines.map((machine) => {
    const cost = costOfMachine(catalog, machine);
    return cost === null ? machine : { ...machine, cost };
  });
  return { ...listing, machines, about: catalog };
}

function problemOf(program: string, { kind, message, retryAfterMs }: PluginError): Problem {
  switch (kind) {
    case 'full':
      return { kind: 'no-capacity', what: `${program}: ${message}` };
    case 'busy':
      if (retryAfterMs !== null) return { kind: 'throttled', retryAfterMs, what: `${program} is busy: ${message}` };
      return { kind: 'unreachable', what: `the plugin ${program}`, detail: message, isAnswer: true };
    case 'denied':
      return { kind: 'refused', field: null, detail: `${program} was denied access: ${message}` };
    case 'refused':
      return { kind: 'refused', field: 'spec.cloud', detail: `${program}: ${message}` };
    case 'unsupported':
      return { kind: 'refused', field: null, detail: `${program} does not support this request: ${message}` };
    case 'unclear':
      return { kind: 'unreachable', what: `the plugin ${program}`, detail: message };
  }
}
