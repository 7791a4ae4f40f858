import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import type { Result } from '../../base/result.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { EngineView } from '../../model/observed.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import type { TerminationHook } from '../../providers/aws/termination-hook.ts';
import type { MetadataClient } from '../metadata.ts';
import { readNotice, type TerminationNotice } from '../notice.ts';
import { type StepDownOptions, stepDown } from './step-down.ts';

/** Watches for a termination notice, reports it, and delays termination until the node has left its swarm. */
export interface Termination {
  /** The notice for the node's report, or null if none is known. */
  leaving(): TerminationNotice | null;
  /** Runs until `signal` aborts. Rejects only on a bug in skep. */
  run(signal: AbortSignal): Promise<void>;
}

export interface TerminationOptions extends StepDownOptions {
  readonly metadata: MetadataClient;
  readonly engine: (signal: AbortSignal) => Promise<Result<EngineView, Problem>>;
  /**
   * Finds the lifecycle hook of the instance's Auto Scaling group. Retried until it succeeds, because the group's tag
   * may appear after the agent starts.
   */
  readonly findHook: (signal: AbortSignal) => Promise<Result<TerminationHook, Problem>>;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/**
 * The polling interval that EC2 recommends for spot interruptions (EC2 User Guide, "Spot Instance interruption
 * notices").
 */
const NOTICE_POLL_MS = 5_000;
/**
 * The hook's heartbeat timeout must be several times this interval. Auto Scaling ends the hook after 48 h or 100 times
 * that timeout.
 */
const HEARTBEAT_MS = 60_000;
/**
 * Retry delay after a failed heartbeat. Three retries fit into the shortest hook timeout that these heartbeats support.
 */
const HEARTBEAT_RETRY_MS = 15_000;

/**
 * The action to send to the lifecycle hook. The controller drains the node, and the machine may terminate once it has
 * left the swarm. While the engine is unreachable only heartbeats are sent, and ending the hook is left to the
 * controller.
 */
export function hookActionFor(
  notice: TerminationNotice | null,
  engine: EngineView | null,
): 'heartbeat' | 'complete' | null {
  if (notice?.cause !== 'terminating') return null;
  return engine?.swarm === 'inactive' ? 'complete' : 'heartbeat';
}

/** A rebalance recommendation is not a termination yet: the controller replaces the node first. */
export const isTerminating = (notice: TerminationNotice | null): boolean =>
  notice !== null && notice.cause !== 'rebalance';

export function createTermination(options: TerminationOptions): Termination {
  const { metadata, engine: readEngine, findHook, clock, sink } = options;
  let notice: TerminationNotice | null = null;
  let hook: TerminationHook | null = null;
  /** The last action sent to the hook and when the next is due, in ms on the monotonic clock. */
  let lastHookAction = { action: '', until: 0 };
  const lastErrors = new Map<string, string>();

  /** Logs a failure once, until it changes. */
  function logFailure(operation: string, result: Result<unknown, Problem>): boolean {
    const text = result.ok ? '' : `${operation}: ${describeProblem(result.problem)}`;
    if (text !== '' && text !== lastErrors.get(operation)) sink.emit('SKP605', { what: text });
    lastErrors.set(operation, text);
    return result.ok;
  }

  async function poll(signal: AbortSignal): Promise<void> {
    if (hook === null) {
      const hookResult = await findHook(signal);
      logFailure('finding the termination hook', hookResult);
      if (hookResult.ok) hook = hookResult.value;
    }
    const noticeResult = await readNotice(metadata, signal);
    logFailure('watching for termination', noticeResult);
    if (noticeResult.ok) {
      if (noticeResult.value && noticeResult.value.cause !== notice?.cause)
        sink.emit('SKP607', { what: describeNotice(noticeResult.value) });
      notice = noticeResult.value; // after a read error, the previous notice still applies
    }
    if (!isTerminating(notice)) return;
    const engine = await readEngine(signal);
    if (engine.ok && engine.value.isManager)
      logFailure('leaving the Raft cluster', await stepDown(options, engine.value, signal));
    await notifyHook(engine.ok ? engine.value : null, signal);
  }

  async function notifyHook(engine: EngineView | null, signal: AbortSignal): Promise<void> {
    const action = hookActionFor(notice, engine);
    if (!hook || !action || (lastHookAction.action === action && clock.monotonic() < lastHookAction.until)) return;
    const succeeded = logFailure(`${action} of the termination hook`, await hook[action](signal));
    if (succeeded && action === 'complete') sink.emit('SKP608', {});
    const delayMs = !succeeded ? HEARTBEAT_RETRY_MS : action === 'complete' ? Number.POSITIVE_INFINITY : HEARTBEAT_MS;
    lastHookAction = { action, until: clock.monotonic() + delayMs };
  }

  return {
    leaving: () => notice,
    async run(signal) {
      try {
        for (;;) {
          await poll(signal);
          await clock.sleep(NOTICE_POLL_MS, signal);
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
  };
}

function describeNotice({ cause, at }: TerminationNotice): string {
  const when = at === null ? '' : `, ${formatUtcTime(at)}`;
  switch (cause) {
    case 'spot':
      return `EC2 is reclaiming the spot instance${when}`;
    case 'terminating':
      return 'the Auto Scaling group is terminating the instance';
    case 'rebalance':
      return `EC2 recommends replacing the spot instance soon${when}`;
  }
}
