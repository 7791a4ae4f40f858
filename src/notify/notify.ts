import { readFile } from 'node:fs/promises';
import type { Clock } from '../base/clock.ts';
import { describeError, type EventSink } from '../base/events.ts';
import type { Random } from '../base/random.ts';
import { decodeText } from '../base/text-file.ts';
import { createNudge } from '../controller/loop/nudge.ts';
import type { StatusStore } from '../controller/store/status-files.ts';
import type { FleetName } from '../model/fleet-name.ts';
import type { IndexFile, ObserverAlert } from '../model/status/fleet-status.ts';
import {
  afterDelivery,
  alertChangesOf,
  MIN_MESSAGE_INTERVAL_MS,
  NO_CHANGES,
  namesNewOutage,
  POLL_INTERVAL_MS,
} from './alert-changes.ts';
import { fitsReceiver } from './body.ts';
import { helloMessage, messageOf } from './message.ts';
import { credentialsOf, parseReceivers, type Receiver } from './receivers.ts';
import { send } from './send.ts';
import {
  fromSentAlert,
  idOf,
  isDeletion,
  type TrackedAlert,
  toSentAlert,
  updateAlerts,
  withSentAlert,
} from './tracked-alerts.ts';
import type { DeliveryReport } from './watchdog.ts';

interface NotifyDeps {
  /** The notify file. It is reread on every poll, so a new URL needs no restart. */
  readonly file: string;
  /** If true, a missing file is not an error. */
  readonly isOptional?: boolean;
  readonly fleet?: FleetName;
  readonly statuses: Pick<StatusStore, 'readIndex' | 'readSentAlerts' | 'writeSentAlerts' | 'onChange'>;
  /** Alerts that observers sent, which this controller must resolve. Called on every poll. */
  readonly observerAlerts?: (() => readonly ObserverAlert[]) | undefined;
  /** Called after every poll. */
  readonly onDeliveries?: (report: DeliveryReport) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly sink: EventSink;
}

/** The delivery state of one receiver. */
interface ReceiverState {
  alerts: readonly TrackedAlert[];
  /** True until the receiver has received a message. */
  isNew: boolean;
  /** See `credentialsOf`: those in the notify file, and those with which the last message was delivered. */
  credentials: string;
  provenCredentials: string;
  /** Monotonic time (ms) before which only deletion warnings and new outages are sent. */
  quietUntil: number;
  /** Nothing is sent before this time, at the receiver's request. `Infinity` means until the notify file changes. */
  restsUntil: number;
  /** The last undelivered message. The receiver may have accepted it anyway, and can deduplicate by ID. */
  failed: { readonly text: string; readonly id: string } | null;
  failures: number;
  /** The last delivery error, which is logged only once. */
  why: string | null;
}

/** The index reflects a status change within this time. */
const INDEX_DELAY_MS = 1_000;
/** Maximum backoff. A receiver that keeps failing may still display each message, e.g. if it only responds too late. */
const MAX_BACKOFF_MS = 900_000;

const describeReceiver = ({ kind, host, line }: Receiver): string => `${kind} ${host} (line ${line})`;

/**
 * Notifies the receivers of problems in the fleet until `signal` aborts. Runs only on the leader. Nothing is queued:
 * after a failed delivery, the message is rebuilt from the current state.
 */
export async function notify(
  { file, isOptional = false, fleet = {}, statuses, observerAlerts, onDeliveries, clock, random, sink }: NotifyDeps,
  signal: AbortSignal,
): Promise<void> {
  const stored = await statuses.readSentAlerts();
  const sentAlerts = { ...stored?.receivers };
  const provenCredentials = { ...stored?.credentials };
  const states = new Map<string, ReceiverState>();
  /** An observer that cannot reach the leader keeps offering its alerts, which must be resolved only once. */
  const adopted = new Set<string>();
  let fileErrors: readonly string[] = [];
  let lastText = '';
  let written: Promise<unknown> = Promise.resolve();

  // Report a pending deletion immediately, while it can still be prevented.
  const nudge = createNudge(clock);
  const unsubscribe = statuses.onChange((_, file) => void (file?.status.deletesAt && nudge.nudge()));

  while (!signal.aborted) {
    const index = await statuses.readIndex();
    // Without the index the fleet's state is unknown, which must not look healthy. Receivers are served concurrently,
    // so that one that hangs does not block the others.
    const receivers = await loadReceivers();
    for (const receiver of receivers) trackCredentials(receiver, credentialsOf(receiver, receivers));
    if (index) await Promise.all(receivers.map((receiver) => notifyReceiver(receiver, index.clusters)));
    onDeliveries?.(deliveryReportOf(receivers));
    if (await nudge.wait(POLL_INTERVAL_MS, signal)) await clock.sleep(INDEX_DELAY_MS, signal).catch(() => {});
  }
  unsubscribe();

  async function loadReceivers(): Promise<readonly Receiver[]> {
    const parsed = await readFile(file).then(
      (bytes) => {
        const text = decodeText(bytes);
        if (text !== lastText) resetGoneReceivers();
        lastText = text;
        return parseReceivers(text);
      },
      (error) => ({ receivers: [], errors: isOptional && error.code === 'ENOENT' ? [] : [describeError(error)] }),
    );
    const errors = parsed.errors.join('; ');
    if (errors !== fileErrors.join('; ') && errors !== '') sink.emit('SKP513', { what: `${file}: ${errors}` });
    fileErrors = parsed.errors;
    return parsed.receivers;
  }

  function deliveryReportOf(receivers: readonly Receiver[]): DeliveryReport {
    const failures = receivers.flatMap((receiver) => {
      const why = states.get(receiver.id)?.why;
      return why ? [{ receiver: describeReceiver(receiver), why }] : [];
    });
    const isUndeliverable =
      receivers.length === 0 ? fileErrors.length > 0 : receivers.every(({ id }) => states.get(id)?.failed);
    return { fileErrors, failures, isUndeliverable };
  }

  /** Retries receivers that were gone, because an edit of the file may have fixed them. */
  function resetGoneReceivers(): void {
    const since = clock.monotonic();
    for (const state of states.values())
      if (state.restsUntil === Number.POSITIVE_INFINITY)
        Object.assign(state, { quietUntil: since, restsUntil: since, failures: 0, why: null });
  }

  /** New credentials are tried at once, because they may correct those that failed. */
  function trackCredentials(receiver: Receiver, credentials: string): void {
    const state = states.get(receiver.id) ?? initState(receiver, credentials);
    const since = clock.monotonic();
    if (state.credentials !== credentials)
      Object.assign(state, { credentials, quietUntil: since, restsUntil: since, failures: 0, why: null });
  }

  function initState({ id }: Receiver, credentials: string): ReceiverState {
    const since = clock.monotonic();
    const alerts = (sentAlerts[id] ?? []).map((alert) => fromSentAlert(alert, since));
    const delays = { quietUntil: since, restsUntil: since };
    // skep 0.7 did not store which credentials had worked.
    const login = { credentials, provenCredentials: provenCredentials[id] ?? credentials };
    const state = {
      alerts,
      isNew: !sentAlerts[id],
      ...login,
      ...delays,
      failed: null,
      failures: 0,
      why: null,
    };
    states.set(id, state);
    return state;
  }

  async function adoptObserverAlerts({ id }: Receiver, state: ReceiverState): Promise<void> {
    const before = adopted.size;
    for (const { receiver, ...alert } of observerAlerts?.() ?? []) {
      const key = `${receiver} ${alert.cluster} ${idOf(alert)} ${alert.toldAt}`;
      if (receiver !== id || adopted.has(key)) continue;
      adopted.add(key);
      state.alerts = withSentAlert(state.alerts, alert, clock.monotonic());
      state.isNew = false;
    }
    if (adopted.size > before) await persistSentAlerts();
  }

  async function notifyReceiver(receiver: Receiver, rows: IndexFile['clusters']): Promise<void> {
    const state = states.get(receiver.id);
    if (!state) return;
    await adoptObserverAlerts(receiver, state);
    const now = clock.now();
    const monotonic = clock.monotonic();
    state.alerts = updateAlerts(state.alerts, rows, monotonic);
    const due = state.isNew ? null : alertChangesOf(state.alerts, { now, monotonic });
    const needsHello = !due && (state.isNew || state.credentials !== state.provenCredentials);
    const changes = needsHello ? NO_CHANGES : due;
    // An identical message about a later problem must get a new ID.
    if (!changes) state.failed = null;
    if (!changes) return;
    const isUrgent = changes.firing.some(isDeletion) || (state.failures === 0 && namesNewOutage(changes));
    if (monotonic < (isUrgent ? state.restsUntil : state.quietUntil)) return;
    const buildMessage = needsHello
      ? () => helloMessage({ rows, fleet })
      : () => messageOf(changes, state.alerts, { rows, fleet }, (candidate) => fitsReceiver(receiver, candidate));
    const message = buildMessage();
    const text = JSON.stringify(message);
    const id = state.failed?.text === text ? state.failed.id : `msg_${random.id(20)}`;
    const result = await send(receiver, message, { now, id }, signal);
    if (signal.aborted && !result.ok) return;
    const target = describeReceiver(receiver);
    if (!result.ok) {
      const backoffMs = Math.min(MIN_MESSAGE_INTERVAL_MS * 2 ** state.failures, MAX_BACKOFF_MS);
      state.failures += 1;
      state.quietUntil = clock.monotonic() + Math.max(backoffMs, result.waitMs);
      state.restsUntil = clock.monotonic() + result.waitMs;
      state.failed = { text, id };
      const next = result.waitMs === Number.POSITIVE_INFINITY ? `skep retries when ${file} changes` : 'skep will retry';
      if (result.why !== state.why) sink.emit('SKP512', { what: `${target}: ${result.why}; ${next}` });
      state.why = result.why;
      return;
    }
    sink.emit('SKP511', { what: `${target}: ${message.title}` });
    const wasNew = state.isNew;
    const alerts = afterDelivery(state.alerts, changes, now);
    Object.assign(state, {
      alerts,
      isNew: false,
      provenCredentials: state.credentials,
      quietUntil: monotonic + MIN_MESSAGE_INTERVAL_MS,
      failed: null,
      failures: 0,
      why: null,
    });
    await persistSentAlerts();
    // A pending deletion must not wait for the next poll.
    if (wasNew) await notifyReceiver(receiver, rows);
  }

  async function persistSentAlerts(): Promise<void> {
    for (const [id, { alerts, isNew, provenCredentials: proven }] of states) {
      const sent = alerts.flatMap((alert) => toSentAlert(alert) ?? []);
      if (isNew) continue;
      sentAlerts[id] = sent;
      provenCredentials[id] = proven;
    }
    const receivers = { ...sentAlerts };
    const credentials = { ...provenCredentials };
    written = written
      .then(() => statuses.writeSentAlerts({ kind: 'ToldTroubles', receivers, credentials }))
      .catch((error) => sink.emit('SKP415', { what: `of sent alerts: ${describeError(error)}` }));
    await written;
  }
}
