import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import { at, type Json, textAt } from '../../template/json.ts';
import type { StackContext } from '../../template/resource-type.ts';
import type { HandlerResult } from '../../template/stack.ts';

/** Success and failure signals that instances send to a wait condition handle or a stack resource. */
export interface Signals {
  /**
   * Records a signal. Only the first with a given recipient and ID counts, so duplicates are harmless.
   *
   * @param from the sending instance
   * @param body JSON in CloudFormation's wait condition format
   * @returns the reason, if the signal newly reports that the instance's user data failed
   */
  hear(from: string, to: string, body: string): string | null;
  /** Discards an instance's signals, because another instance may signal the same recipients. */
  forget(from: string): void;
  /** Waits for enough success signals. */
  wait(waiting: SignalWaitOptions, signal: AbortSignal): Promise<Result<SignalWaitResult, string>>;
}

interface SignalWaitResult extends HandlerResult {
  /** The number of failed or missing signals. Omitted if zero. */
  readonly failed?: number;
}

interface Signal {
  /** See `signalAddressOf`. A signal addressed to the sending instance itself means that its user data failed. */
  readonly to: string;
  readonly id: string;
  readonly isGood: boolean;
  readonly reason: string;
  readonly data: string;
}

interface SignalWaitOptions {
  /** See `signalAddressOf`. */
  readonly to: readonly string[];
  /**
   * Only signals from these instances count, including user data failures. If omitted, signals from any sender count.
   */
  readonly from?: () => readonly string[];
  readonly count: number;
  /** How many signals may fail or be missing. Defaults to zero. */
  readonly mayFail?: number;
  readonly limitMs: number;
}

/** A signal's recipient, qualified by account and region because stack names are unique only within them. */
export const signalAddressOf = ({ account, region }: Pick<StackContext, 'account' | 'region'>, name: string): string =>
  `${account}/${region}/${name}`;

const isSelfAddressed = (instance: string, to: string): boolean => to.endsWith(`/${instance}`);

const POLL_INTERVAL_MS = 50;

/** @param logOf returns the location of an instance's log, as text for the user */
export function createSignals(clock: Clock, logOf: (instance: string) => Promise<string>): Signals {
  const heard = new Map<string, readonly Signal[]>();

  /** Keyed by signal ID. */
  function find({ to, from: listSenders }: SignalWaitOptions): ReadonlyMap<string, Signal & { readonly from: string }> {
    const found = new Map<string, Signal & { readonly from: string }>();
    const from = listSenders?.();
    for (const [sender, signals] of heard) {
      if (from && !from.includes(sender)) continue;
      const isMeant = (name: string): boolean =>
        to.includes(name) || (from !== undefined && isSelfAddressed(sender, name));
      for (const each of signals)
        if (isMeant(each.to) && !found.has(each.id)) found.set(each.id, { ...each, from: sender });
    }
    return found;
  }

  return {
    hear(from, to, body) {
      const known = heard.get(from) ?? [];
      const signal = { to, ...readBody(body) };
      if (known.some(({ to, id }) => to === signal.to && id === signal.id)) return null;
      heard.set(from, [...known, signal]);
      return isSelfAddressed(from, to) ? signal.reason : null;
    },
    forget: (from) => void heard.delete(from),
    async wait(waiting, signal) {
      const { from = () => [], count, mayFail = 0, limitMs } = waiting;
      const end = clock.monotonic() + limitMs;
      for (;;) {
        const found = [...find(waiting).values()];
        const isOver = clock.monotonic() >= end;
        const bad = found.filter(({ isGood }) => !isGood);
        const missing = Math.max(0, count - found.length);
        const failed = bad.length + missing;
        const worst = bad[mayFail];
        if (worst) return fail(`${worst.from} failed: ${worst.reason} (${await logOf(worst.from)})`);
        if (missing === 0 || (isOver && failed <= mayFail)) {
          const Data = JSON.stringify(Object.fromEntries(found.map(({ id, data }) => [id, data])));
          return ok({ attributes: { Data }, ...(failed > 0 && { failed }) });
        }
        if (isOver) {
          const silent = from().find((id) => !found.some((each) => each.from === id));
          const log = silent ? `, none from ${silent} (${await logOf(silent)})` : '';
          return fail(`received ${found.length} of ${count} signals within ${Math.round(limitMs / 1_000)} s${log}`);
        }
        await clock.sleep(POLL_INTERVAL_MS, signal);
      }
    },
  };
}

function readBody(body: string): Omit<Signal, 'to'> {
  try {
    const { Status, UniqueId = '', Reason = '', Data = '' } = JSON.parse(body);
    const reason = String(Reason)
      .trim()
      .replace(/\s*\n\s*/g, ': ');
    return { id: String(UniqueId), isGood: Status === 'SUCCESS', reason, data: String(Data) };
  } catch {
    return { id: '', isGood: false, reason: 'it sent a signal that is not valid JSON', data: '' };
  }
}

/** The addresses of a resource: a signal may identify its stack by name or by ID. */
export const signalAddressesOf = (context: StackContext, resource: string): readonly string[] =>
  [context.stack, context.stackId].map((stack) => signalAddressOf(context, `${stack}/${resource}`));

/** The signals that a resource waits for after creation, or null if it waits for none. */
export function signalsAwaited(policies: Json): Pick<SignalWaitOptions, 'count' | 'limitMs'> | null {
  const policy = at(policies, 'CreationPolicy', 'ResourceSignal');
  if (policy === undefined) return null;
  return { count: Number(textAt(policy, 'Count') || 1), limitMs: durationMs(textAt(policy, 'Timeout') || 'PT5M') };
}

/** Converts an ISO 8601 duration such as `PT1H30M` to milliseconds. */
export function durationMs(text: string): number {
  const [, hours = 0, minutes = 0, seconds = 0] = /^PT(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?$/.exec(text) ?? [];
  return ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
}
