import { problemsOf } from '../../../../src/model/problems/collect.ts';
import type { ClusterStatus } from '../../../../src/model/status/status.ts';
import { STRANGER } from '../operators/host-acts.ts';
import { commandsIn } from './printed-commands.ts';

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
  /^skep adopt$|^skep (status|explain|ps|backups|doctor|plan|events|validate)\b|^skep docker \S+ -- node ls| skep\.data=discard | (FILE|NODE|SERVICE|BACKUP|NAME|ID|REPOSITORY|HOST:PORT)\b/;

/** skep advises this only "if that skep is yours". */
const TAKEOVER = `skep run --owner ${STRANGER}`;

/** The first next step of the worst problem that the operator can type. A move gets another ready node as its destination. */
export function offeredBy(status: ClusterStatus): Offer | null {
  // The message of a pending deletion says how to prevent it, which is more urgent than any step.
  if (status.deletesAt) return null;
  const held = status.holds.map(({ machine }) => machine);
  const destination = status.nodes.find(({ name, state }) => state === 'ready' && !held.includes(name))?.name;
  // A move needs a backup repository, which the operator cannot create.
  const node = (status.backups && destination) ?? 'NODE';
  const offers = problemsOf(status)
    .flatMap(({ nextSteps = [] }) => nextSteps)
    .flatMap(({ text, command }) =>
      command ? { ...offerOf(command, text), command: command.replace(/ NODE$/, ` ${node}`) } : [],
    );
  return offers.find(({ command }) => /^(skep|docker) /.test(command) && !OF_NO_USE.test(command)) ?? null;
}

/** The first command in a text that can be typed as it stands. */
export function offeredIn(text: string, last?: string): Offer | null {
  const command = commandsIn(text).find((one) => one !== last && one !== TAKEOVER && !OF_NO_USE.test(one));
  return command === undefined ? null : offerOf(command, text);
}

function offerOf(command: string, text: string): Offer {
  const after = text.slice(text.indexOf(command) + command.length);
  return { command, on: /^ on ([\w.-]*\w)/.exec(after)?.[1] ?? null };
}

/** What is typed when a refusal names only the option that goes on, without the command. */
export function withOption(typed: string, refusal: string): Offer | null {
  const option = /(?<![\w-])--[a-z-]+(?![\w-]| [A-Z]{2})/.exec(refusal)?.[0];
  const command = option && `${typed.split(' ').slice(0, 3).join(' ')} ${option}`;
  return command && command !== typed && option !== '--help' ? { command, on: null } : null;
}
