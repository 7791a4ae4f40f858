import { commandsIn } from '../../../../src/web/sentence.tsx';
import { STRANGER } from '../operators/host-acts.ts';

/** A command as people read it. */
export interface Offer {
  readonly command: string;
  /** The server on which it is to be typed. Null: where skep runs. */
  readonly on: string | null;
}

/**
 * Commands that change nothing, that give data up by their own words, or with words in capitals for what the operator
 * does not have.
 */
const OF_NO_USE =
  /^skep adopt$|^skep (status|explain|doctor|plan|events|validate)\b|^skep docker \S+ -- node ls| skep\.data=discard | (FILE|BACKUP|NAME|ID|REPOSITORY|HOST:PORT)\b/;

/** skep advises this only "if that skep is yours". */
const TAKEOVER = `skep run --owner ${STRANGER}`;

/** The first command in a text that can be typed as it stands. */
export function offeredIn(text: string, last?: string): Offer | null {
  const command = commandsIn(text).find((one) => one !== last && one !== TAKEOVER && !OF_NO_USE.test(one));
  if (command === undefined) return null;
  const after = text.slice(text.indexOf(command) + command.length);
  return { command, on: /^ on ([\w.-]*\w)/.exec(after)?.[1] ?? null };
}

/** What is typed when a refusal names only the option that goes on, without the command. */
export function withOption(typed: string, refusal: string): Offer | null {
  const option = /(?<![\w-])--[a-z-]+(?![\w-]| [A-Z]{2})/.exec(refusal)?.[0];
  const command = option && `${typed.split(' ').slice(0, 3).join(' ')} ${option}`;
  return command && command !== typed && option !== '--help' ? { command, on: null } : null;
}
