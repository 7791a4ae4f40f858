import type { IndexFile } from '../../../src/model/status/fleet-status.ts';
import { fitsReceiver } from '../../../src/notify/body.ts';
import { type Message, messageOf } from '../../../src/notify/message.ts';
import { parseReceivers, type Receiver } from '../../../src/notify/receivers.ts';
import { send } from '../../../src/notify/send.ts';
import { updateAlerts } from '../../../src/notify/tracked-alerts.ts';

const receiverOf = (line: string) => parseReceivers(line).receivers[0] as Receiver;

/** Sends one message to the receiver that a line of the notify file describes. */
export const deliver = (line: string, message: Message) =>
  send(receiverOf(line), message, { now: 0, id: 'msg_1' }, new AbortController().signal);

export function aMessage(title: string, ...lines: string[]): Message {
  return { type: 'trouble', title, lines, clusters: [], began: [], ended: [] };
}

/** The alert for an outage in which every problem has a description of the maximum length, in two-byte characters. */
export function outageMessage(line: string, clusters: number, problems: number): Message {
  const troubles = Array.from({ length: problems }, (_, n) => ({ reason: `Problem${n}`, because: 'é'.repeat(700) }));
  const row = { phase: 'Degraded', provider: 'hosts', simulated: false, declared: 3, ready: 2, because: '' } as const;
  const rows: IndexFile['clusters'] = Array.from({ length: clusters }, (_, n) => ({
    ...row,
    name: `shop${n}`,
    troubles,
  }));
  const firing = updateAlerts([], rows, 0);
  return messageOf({ firing, resolved: [], recovered: [] }, firing, { rows, fleet: {} }, (message) =>
    fitsReceiver(receiverOf(line), message),
  );
}
