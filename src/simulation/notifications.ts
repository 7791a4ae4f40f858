import type { IndexFile } from '../model/status/fleet-status.ts';
import {
  afterDelivery,
  alertChangesOf,
  MIN_MESSAGE_INTERVAL_MS,
  namesNewOutage,
  POLL_INTERVAL_MS,
} from '../notify/alert-changes.ts';
import { type Message, messageOf } from '../notify/message.ts';
import { isDeletion, type TrackedAlert, updateAlerts } from '../notify/tracked-alerts.ts';
import { PATHS } from './simulation.ts';
import type { Status, Trace } from './trace.ts';

export interface Notification {
  /** Virtual time in ms. */
  readonly at: number;
  readonly message: Message;
}

/** The messages that a receiver which never fails gets before `until`, from the fleet index as the controllers wrote it. */
export function notificationsOf({ entries }: Trace, until = Number.POSITIVE_INFINITY): readonly Notification[] {
  const writes = entries.filter(
    (entry): entry is Status => entry.kind === 'status' && entry.path === `${PATHS.status}/index.json`,
  );
  const end = Math.min(until - 1, entries.at(-1)?.at ?? 0);
  const notifications: Notification[] = [];
  let alerts: readonly TrackedAlert[] = [];
  let rows: IndexFile['clusters'] = [];
  let quietUntil = 0;
  for (let at = 0, next = 0; at <= end; at += POLL_INTERVAL_MS) {
    const first = next;
    while ((writes[next]?.at ?? Number.POSITIVE_INFINITY) <= at) next += 1;
    if (next > first) rows = (JSON.parse(writes[next - 1]?.text ?? '') as IndexFile).clusters;
    alerts = updateAlerts(alerts, rows, at);
    const changes = alertChangesOf(alerts, { now: at, monotonic: at });
    if (!changes || (at < quietUntil && !changes.firing.some(isDeletion) && !namesNewOutage(changes))) continue;
    notifications.push({ at, message: messageOf(changes, alerts, { rows, fleet: {} }, () => true) });
    alerts = afterDelivery(alerts, changes, at);
    quietUntil = at + MIN_MESSAGE_INTERVAL_MS;
  }
  return notifications;
}
