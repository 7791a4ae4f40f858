import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, type Result } from '../../base/result.ts';
import { SKEP } from '../../model/commands.ts';
import { commandStep, type NextStep, safestFirst, sentenceOf } from '../../model/diagnosis.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import { type RetryIntent, retriedAt } from '../../model/retry.ts';
import type { Route } from '../../model/sites/route.ts';
import type { AcmeAccount, OrderFailure, orderCertificate } from './acme.ts';
import { parseCertificate } from './certificates.ts';
import { nextOrderTime, ORDER_HISTORY_MS } from './order-schedule.ts';
import { objectsOf, type ProxyState, type ProxyStore, type StoredObject } from './proxy-store.ts';
import type { Obstacle } from './self-check.ts';

export interface OrderDeps {
  readonly cluster: string;
  readonly store: ProxyStore;
  readonly account: AcmeAccount;
  /** A retry of a stack shortens the pause before the orders of its routes. */
  readonly intents: readonly RetryIntent[];
  readonly clock: Clock;
  readonly sink: EventSink;
  /** True: the certificate expires so soon that an order starts even if skep's own check fails. */
  readonly isUrgent: boolean;
  /** Null if the spec turns the check off. */
  readonly selfCheck: ((host: string) => Promise<Obstacle | null>) | null;
  /** Runs before an order is recorded, so that a library that cannot be loaded uses up none of the rate limit. */
  loadAcme(): Promise<{ readonly orderCertificate: typeof orderCertificate }>;
}

/** Why a host has no new certificate yet. */
export interface Delay {
  readonly message: string;
  readonly nextSteps?: readonly NextStep[] | undefined;
  /** Omitted while nothing is wrong. */
  readonly fault?: 'dns' | 'other';
  /** True: nothing was tried. */
  readonly isPostponed?: true;
  /** True: the challenge was redirected to HTTPS, or the order has just failed without a check that could tell. */
  readonly mayBeRedirected?: boolean | undefined;
  /** When to try again, in ms since the epoch. */
  readonly until: number;
}

const SELF_CHECK_INTERVAL_MS = 30_000;
const ORDER_TIMEOUT_MS = 120_000;

/** Orders a certificate if the rate limits allow it and the challenge can succeed. Returns null once it is stored. */
export async function ensureCertificate(
  { host, stack }: Route,
  state: ProxyState,
  deps: OrderDeps,
  signal: AbortSignal,
): Promise<Delay | null> {
  const { store, account, clock, sink } = deps;
  const issuer = account.directory;
  const orders = objectsOf(state, 'order')
    .filter((order) => order.host === host && order.issuer === issuer)
    .sort((a, b) => b.number - a.number);
  if (clock.now() < nextOrderTime(orders, clock.now(), retriedAt(deps.intents, `stack/${stack}`)))
    return pauseAfter(orders, stack, deps);
  const obstacle = await deps.selfCheck?.(host);
  // The authority may reach the proxy although the controller cannot, and the schedule keeps the rate limits.
  if (obstacle && !deps.isUrgent)
    return {
      message: obstacle.message,
      nextSteps: obstacle.nextSteps,
      fault: obstacle.isDns ? 'dns' : 'other',
      mayBeRedirected: obstacle.isRedirected,
      until: clock.now() + SELF_CHECK_INTERVAL_MS,
    };

  const acme = await deps.loadAcme();
  const number = (orders[0]?.number ?? 0) + 1;
  const order = await store.create({ type: 'order' as const, host, issuer, number, at: clock.now() }, host);
  sink.emit('SKP330', { host, what: `${host}, from ${new URL(issuer).host}` });
  const result = await withTimeout(clock, ORDER_TIMEOUT_MS, signal, (inner) =>
    acme.orderCertificate(host, account, inner),
  ).catch((error): Result<string, OrderFailure> => fail({ message: error.message }));
  signal.throwIfAborted();
  let failure: OrderFailure;
  if (result.ok) {
    const parsed = parseCertificate(result.value, host, clock.now());
    if (parsed.ok) {
      const { pem, ...facts } = parsed.value;
      await store.create({ type: 'certificate', host, issuer, ...facts }, pem);
      const isRenewal = objectsOf(state, 'certificate').some((one) => one.host === host && one.issuer === issuer);
      sink.emit(isRenewal ? 'SKP332' : 'SKP331', {
        host,
        what: `${host}, valid until ${formatUtcTime(facts.validTo)}`,
      });
      return null;
    }
    failure = { message: `the authority's response ${parsed.problem}` };
  } else failure = result.problem;
  const error = obstacle
    ? `${failure.message}; ${sentenceOf({ ...obstacle, cause: obstacle.message })}`
    : failure.message;
  sink.emit('SKP333', { host, what: `${host}: ${error}` });
  const failed = { ...order, error, notBefore: notBeforeOf(failure.retryAfter, clock.now()) };
  await store.updateOrder(failed);
  const mayBeRedirected = deps.selfCheck === null || obstacle?.isRedirected;
  return { ...pauseAfter([failed, ...orders], stack, deps), mayBeRedirected };
}

/** @param orders newest first */
function pauseAfter(
  orders: readonly StoredObject<'order'>[],
  stack: string,
  { cluster, clock, intents }: OrderDeps,
): Delay {
  const until = nextOrderTime(orders, clock.now(), retriedAt(intents, `stack/${stack}`));
  const next = `the next order starts at ${formatUtcTime(until)}`;
  const { error, notBefore } = orders[0] ?? {};
  if (error === undefined)
    return { message: `to stay within the rate limits, ${next}`, until, ...(orders.length > 1 && { fault: 'other' }) };
  const retry =
    notBefore === undefined &&
    commandStep('to order sooner, correct the cause, and run ', SKEP.retry(cluster, `stack/${stack}`));
  return { message: `the order failed: ${error}; ${next}`, nextSteps: safestFirst(retry), fault: 'other', until };
}

function notBeforeOf(retryAfter: string | undefined, now: number): number | undefined {
  const at = /^\d+$/.test(retryAfter ?? '') ? now + Number(retryAfter) * 1_000 : Date.parse(retryAfter ?? '');
  return Number.isNaN(at) ? undefined : Math.min(at, now + ORDER_HISTORY_MS);
}
