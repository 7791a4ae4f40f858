import { problemsOf } from '../../../../src/model/problems/collect.ts';
import type { ClusterStatus } from '../../../../src/model/status/status.ts';
import { STRANGER } from '../operators/host-acts.ts';

/** A command as people read it. */
export interface Offer {
  readonly command: string;
  /** The server on which it is to be typed. Null: where skep runs. */
  readonly on: string | null;
}

/**
 * Commands that change nothing, that would change the schedule's nodes, that give the cluster or its data up by their own words, or with words in capitals for
 * what the operator does not have.
 */
const OF_NO_USE =
  /^skep (status|explain|logs|ps|backups|doctor|plan|events|validate|unmanage)\b|^skep update \S+ --set \S+\.count=|^skep docker \S+ -- node ls| skep\.data=discard | (FILE|NODE|SERVICE|BACKUP|NAME|ID|REPOSITORY|HOST:PORT)\b/;

/** skep advises this only "if that skep is yours". */
const TAKEOVER = `skep run --owner ${STRANGER}`;

/** The next steps that the operator can type, in the order of the problems. */
export function offersOf(status: ClusterStatus, allowsDataMoves = false): readonly Offer[] {
  return [status, ...problemsOf(status)]
    .flatMap(({ nextSteps = [] }) => nextSteps)
    .flatMap(({ text, command }) => (command ? offerOf(command, text) : []))
    .filter((offer) => isOfUse(offer) && (allowsDataMoves || !offer.command.includes('.moveData=')));
}

/** The first command that a refusal advises, and that can be typed as it stands. */
export const offeredIn = (text: string, advised: readonly string[], last?: string): Offer | null =>
  advised.map((command) => offerOf(command, text)).find((offer) => offer.command !== last && isOfUse(offer)) ?? null;

const isOfUse = ({ command }: Offer): boolean =>
  /^(skep|docker) /.test(command) && command !== TAKEOVER && !OF_NO_USE.test(command);

/** A step has no field for its server, which follows the command. */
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
