import { CliError } from '../../base/exit.ts';
import type { ClusterView } from '../../model/observed.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import type { ClusterSession } from '../cluster-session.ts';
import type { DialogDeps } from '../dialog.ts';

const POLL_MS = 500;

export interface FollowedIntent {
  /** The ID of the intent to follow. */
  readonly id: string;
  /** The deadline, in ms since the epoch. */
  readonly until: number;
}

/**
 * Prints the controller's progress until `check` returns non-null. Throws at the deadline. `isOver` is true once the
 * controller has finished with the intent, successfully or not.
 */
export async function followIntent<T>(
  { name, paths, observe }: Pick<ClusterSession, 'name' | 'paths' | 'observe'>,
  { id, until }: FollowedIntent,
  check: (view: ClusterView, isFinished: boolean) => T | null,
  context: DialogDeps,
): Promise<T> {
  const { clock, signal } = context;
  let lastLine = '';
  for (;;) {
    const file = await readStatus(paths.status, name);
    const line = printable(file ? untimedMessageOf(file.status) : '');
    if (line !== lastLine) context.printStderr(`${timeOfDay(clock.now())} ${name}  ${line}`);
    lastLine = line;
    // Read the inbox before the record, so that an intent that moves from one to the other in between does not appear
    // finished.
    const isInInbox = await context.isIntentQueued(name, id);
    const view = await observe();
    const result = check(view, !isInInbox && view.record.intents.every((intent) => intent.id !== id));
    if (result !== null) return result;
    if (clock.now() >= until) throw new CliError(`${name}: timed out. ${line}`);
    await clock.sleep(POLL_MS, signal);
  }
}
