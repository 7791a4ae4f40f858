import { readFile } from 'node:fs/promises';
import type { Clock } from '../base/clock.ts';
import { describeError, type EventSink } from '../base/events.ts';
import type { Random } from '../base/random.ts';
import { decodeText } from '../base/text-file.ts';
import { createNudge } from '../controller/loop/nudge.ts';
import type { StatusStore } from '../controller/store/status-files.ts';
import type { FleetName } from '../model/fleet-name.ts';
import type { IndexFile } from '../model/status/fleet-status.ts';
import { fits } from './body.ts';
import { hello, messageOf } from './message.ts';
import { parseReceivers, type Receiver } from './receivers.ts';
import { send } from './send.ts';
import { afterDelivery, alertChangesOf, isDeletion, type Trouble, updateTroubles } from './troubles.ts';

interface NotifyNeeds {
  /** The notify file. It is reread on every poll, so a new URL needs no restart. */
  readonly file: string;
  readonly fleet?: FleetName;
  readonly statuses: Pick<StatusStore, 'readIndex' | 'readTold' | 'writeTold' | 'onChange'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly sink: EventSink;
}

/** The delivery state of one receiver. */
interface ReceiverState {
  troubles: readonly Trouble[];
  /** True until the receiver has received a message. */
  isNew: boolean;
  /** Monotonic time (ms) before which only deletion warnings are sent. */
  quietUntil: number;
  /** Nothing is sent before this time, at the receiver's request. `Infinity` means until the notify file changes. */
  restsUntil: number;
  /** The last undelivered message. The receiver may have accepted it anyway, and can deduplicate by ID. */
  failed: { readonly text: string; readonly id: string } | null;
  failures: number;
  /** The last delivery error, which is logged only once. */
  why: string | null;
}

const POLL_INTERVAL_MS = 10_000;
/** The index reflects a status change within this time. */
const INDEX_DELAY_MS = 1_000;
/** Minimum interval between messages to one receiver. */
const MIN_MESSAGE_INTERVAL_MS = 60_000;
/** Maximum backoff. A receiver that keeps failing may still display each message, e.g. if it only responds too late. */
const MAX_BACKOFF_MS = 900_000;

/**
 * Notifies the receivers of problems in the fleet until `signal` aborts. Runs only on the leader. Nothing is queued:
 * after a failed delivery, the message is rebuilt from the current state.
 */
export async function notify(
  { file, fleet = {}, statuses, clock, random, sink }: NotifyNeeds,
  signal: AbortSignal,
): Promise<void> {
  const told = { ...(await statuses.readTold())?.receivers };
  const memories = new Map<string, ReceiverState>();
  let complained = '';
  let lastText = '';
  let written: Promise<unknown> = Promise.resolve();

  // Report a pending deletion immediately, while it can still be prevented.
  const nudge = createNudge(clock);
  const leave = statuses.onChange((_, file) => void (file?.status.deletesAt && nudge.nudge()));

  while (!signal.aborted) {
    const index = await statuses.readIndex();
    // Without the index the fleet's state is unknown, which must not look healthy. Receivers are served concurrently,
    // so that one that hangs does not block the others.
    if (index) await Promise.all((await receivers()).map((receiver) => tend(receiver, index.clusters)));
    if (await nudge.wait(POLL_INTERVAL_MS, signal)) await clock.sleep(INDEX_DELAY_MS, signal).catch(() => {});
  }
  leave();

  async function receivers(): Promise<readonly Receiver[]> {
    const read = await readFile(file).then(
      (bytes) => {
        const text = decodeText(bytes);
        if (text !== lastText) askAgain();
        lastText = text;
        return parseReceivers(text);
      },
      (error) => ({ receivers: [], complaints: [describeError(error)] }),
    );
    const complaints = read.complaints.join('; ');
    if (complaints !== complained && complaints !== '') sink.emit('SKP513', { what: `${file}: ${complaints}` });
    complained = complaints;
    return read.receivers;
  }

  /** Retries receivers that were gone, because an edit of the file may have fixed them. */
  function askAgain(): void {
    const since = clock.monotonic();
    for (const memory of memories.values())
      if (memory.restsUntil === Number.POSITIVE_INFINITY)
        Object.assign(memory, { quietUntil: since, restsUntil: since, failures: 0, why: null });
  }

  function memoryOf({ id }: Receiver): ReceiverState {
    const since = clock.monotonic();
    const troubles = (told[id] ?? []).map((one) => ({ ...one, stands: true, since }));
    const rests = { quietUntil: since, restsUntil: since };
    const memory = { troubles, isNew: !told[id], ...rests, failed: null, failures: 0, why: null };
    memories.set(id, memory);
    return memory;
  }

  async function tend(receiver: Receiver, rows: IndexFile['clusters']): Promise<void> {
    const memory = memories.get(receiver.id) ?? memoryOf(receiver);
    const [now, monotonic] = [clock.now(), clock.monotonic()];
    memory.troubles = updateTroubles(memory.troubles, rows, monotonic);
    const news = memory.isNew ? { begun: [], over: [] } : alertChangesOf(memory.troubles, { now, monotonic });
    // An identical message about a later problem must get a new ID.
    if (!news) memory.failed = null;
    if (!news || monotonic < (news.begun.some(isDeletion) ? memory.restsUntil : memory.quietUntil)) return;
    const make = memory.isNew
      ? () => hello({ rows, fleet })
      : () => messageOf(news, memory.troubles, { rows, fleet }, (one) => fits(receiver, one));
    const message = make();
    const text = JSON.stringify(message);
    const id = memory.failed?.text === text ? memory.failed.id : `msg_${random.id(20)}`;
    const answer = await send(receiver, message, { now, id }, signal);
    if (signal.aborted && !answer.ok) return;
    const what = `${receiver.kind} ${receiver.host} (line ${receiver.line})`;
    if (!answer.ok) {
      const quietMs = Math.min(MIN_MESSAGE_INTERVAL_MS * 2 ** memory.failures, MAX_BACKOFF_MS);
      memory.failures += 1;
      memory.quietUntil = clock.monotonic() + Math.max(quietMs, answer.waitMs);
      memory.restsUntil = clock.monotonic() + answer.waitMs;
      memory.failed = { text, id };
      const next = answer.waitMs === Number.POSITIVE_INFINITY ? `skep retries when ${file} changes` : 'skep will retry';
      if (answer.why !== memory.why) sink.emit('SKP512', { what: `${what}: ${answer.why}; ${next}` });
      memory.why = answer.why;
      return;
    }
    sink.emit('SKP511', { what: `${what}: ${message.title}` });
    const wasNew = memory.isNew;
    const troubles = afterDelivery(memory.troubles, news, now);
    Object.assign(memory, {
      troubles,
      isNew: false,
      quietUntil: monotonic + MIN_MESSAGE_INTERVAL_MS,
      failed: null,
      failures: 0,
      why: null,
    });
    await remember();
    // A pending deletion must not wait for the next poll.
    if (wasNew) await tend(receiver, rows);
  }

  async function remember(): Promise<void> {
    for (const [id, { troubles, isNew }] of memories) {
      const known = troubles.flatMap(({ stands: _, since: __, toldAt, ...trouble }) =>
        toldAt === null ? [] : { ...trouble, toldAt },
      );
      if (!isNew) told[id] = known;
    }
    const receivers = { ...told };
    written = written
      .then(() => statuses.writeTold({ kind: 'ToldTroubles', receivers }))
      .catch((error) => sink.emit('SKP415', { what: `of sent alerts: ${describeError(error)}` }));
    await written;
  }
}
