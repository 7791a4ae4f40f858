import { oneLine } from '../../../docker/problems.ts';

/** What restic says of a store that refuses something. It tries that again for 15 minutes, and shows only the code of the answer. */

/** Before the cause, each time that it tries again. */
const RETRY = /^\w+\(.*\) returned error, retrying after (\S+): (?:\w+: )?/;
/** Its pauses grow. After some 20 seconds they are as long as this: less is no trouble yet. */
const LONG_PAUSE = /^(\d+m\d|\d{2,}(\.\d+)?s)/;
const ANSWER = /unexpected HTTP response \((\d+)\): (\d+ .*)/;
const SAVING = /^Save\(|unable to save/;
/** Of S3. */
const INTERNAL = /internal error/i;

/**
 * restic says nothing while a store of S3 is silent: not in nine minutes. So the container asks the store beside it, and prints these, the
 * first with the minutes after it.
 */
export const SILENCE = { lasts: 'minutes without an answer of the store:', isOver: 'the store answers again' } as const;
const SILENT = 'the store does not answer';
/** Then the work is given up: one at a time is done, and a dump holds locks. Our choice. */
const LONGEST_SILENCE_MINUTES = 10;

export function inPlainWords(line: string): string {
  const [, code, answer] = ANSWER.exec(line) ?? [];
  if (line.startsWith(SILENCE.lasts)) return SILENT;
  if (SAVING.test(line) && INTERNAL.test(line) && code === undefined)
    return 'the store answers Internal Error: is its disk full?';
  if (code === undefined) return line.replace(RETRY, '');
  // restic's own server says so. Others say only that something went wrong.
  if (code === '507') return `the store is full: it answers ${answer}`;
  return `the store answers ${answer}${code === '500' && SAVING.test(line) ? ': is its disk full?' : ''}`;
}

/** @param last what restic said last. Null: it goes on */
export const troubleIn = (last: string): string | null =>
  last.startsWith(SILENCE.lasts) || LONG_PAUSE.test(RETRY.exec(last)?.[1] ?? '') ? oneLine(inPlainWords(last)) : null;

/** Why work that goes on is given up. Null: it is not. */
export const whyGivenUp = (last: string): string | null =>
  last.startsWith(SILENCE.lasts) && Number(last.slice(SILENCE.lasts.length)) >= LONGEST_SILENCE_MINUTES
    ? `the store has not answered for ${LONGEST_SILENCE_MINUTES} minutes`
    : null;
