import { isWaiting } from '../../controller/store/inbox.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { Refusal } from '../exit.ts';
import type { ClusterSession, ClusterView } from '../intents/with-cluster.ts';
import { withInbox } from '../intents/with-inbox.ts';

const POLL_MS = 500;

export interface FollowedIntent {
  /** The ID of the intent to follow. */
  readonly id: string;
  /** The deadline, in ms since the epoch. */
  readonly until: number;
}

/**
 * Prints the controller's progress until `done` returns non-null. Throws at the deadline. `isOver` is true once the
 * controller has finished with the intent, successfully or not.
 */
export async function followIntent<T>(
  { name, paths, look }: Pick<ClusterSession, 'name' | 'paths' | 'look'>,
  { id, until }: FollowedIntent,
  done: (seen: ClusterView, isOver: boolean) => T | null,
  context: CliContext,
): Promise<T> {
  const { clock, signal } = context;
  let last = '';
  for (;;) {
    const file = await readStatus(paths.status, name);
    const line = printable(file ? untimedMessageOf(file.status) : '');
    if (line !== last) say(context, `${timeOfDay(clock.now())} ${name}  ${line}`);
    last = line;
    // Read the inbox before the record, so that an intent that moves from one to the other in between does not appear
    // finished.
    const isLeft = await withInbox(name, paths, context, (directory, disk) => isWaiting(directory, id, disk));
    const seen = await look();
    const answer = done(seen, !isLeft && seen.record.intents.every((intent) => intent.id !== id));
    if (answer !== null) return answer;
    if (clock.now() >= until) throw new Refusal(`${name}: timed out. ${line}`);
    await clock.sleep(POLL_MS, signal);
  }
}
