import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import { readReceivers } from './receivers.ts';
import { ping } from './send.ts';
import type { Watchdog } from './watchdog.ts';

const HEARTBEAT_INTERVAL_MS = 60_000;
const POLL_MS = 5_000;

export interface HeartbeatOptions {
  /** The notify file. It is reread on every poll. */
  readonly file: string;
  readonly watchdog: Pick<Watchdog, 'hasReconciled' | 'fault' | 'onHeartbeats'>;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/**
 * Calls each dead man's switch once a minute while the controller can do its work, until `signal` aborts. The switch
 * raises the alarm when the calls stop: the controller is dead, stuck or cut off, and could not report that itself.
 */
export async function sendHeartbeats({ file, watchdog, clock, sink }: HeartbeatOptions, signal: AbortSignal) {
  const last = new Map<string, { readonly at: number; readonly error: string | null }>();
  /** The last event of each switch, by URL. A state is logged only once. */
  const logged = new Map<string, string>();

  function log(url: string, code: 'SKP511' | 'SKP512', what: string): void {
    if (logged.get(url) !== what) sink.emit(code, { what });
    logged.set(url, what);
  }

  async function beat(url: string, receiver: string): Promise<void> {
    const now = clock.monotonic();
    const previous = last.get(url);
    if (previous && now - previous.at < HEARTBEAT_INTERVAL_MS) return;
    const fault = watchdog.fault();
    if (fault !== null) return log(url, 'SKP512', `${receiver}: withheld, because ${fault}`);
    const result = await ping(url, signal);
    if (signal.aborted) return;
    last.set(url, { at: now, error: result.ok ? null : result.why });
    if (result.ok) log(url, 'SKP511', `${receiver}: sent every minute from now on`);
    else log(url, 'SKP512', `${receiver}: ${result.why}; skep will retry`);
  }

  while (!signal.aborted) {
    const { heartbeats } = watchdog.hasReconciled() ? await readReceivers(file) : { heartbeats: [] };
    const switches = heartbeats.map(({ url, host, line }) => ({ url, receiver: `heartbeat ${host} (line ${line})` }));
    await Promise.all(switches.map(({ url, receiver }) => beat(url, receiver)));
    watchdog.onHeartbeats(
      switches.flatMap(({ url, receiver }) => {
        const why = last.get(url)?.error;
        return why ? [{ receiver, why }] : [];
      }),
    );
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
}
