import { fail, type Result } from '../../../base/result.ts';
import type { Problem } from '../../../model/problem.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { digestTag } from '../names.ts';

/** AWS error messages may contain all or part of a parameter value, such as a password that a database rejected. */

/** This many consecutive characters of a secret count as a leak. */
const MIN_LEAK_LENGTH = 8;

/** The stack's secret values. Null if some are unknown, in which case any message may contain one. */
export const secretsOf = ({ parameters, digests = {}, isUnread = false }: DesiredStack): Secrets =>
  isUnread ? null : Object.keys(digests).map((name) => parameters[name] ?? '');

/** Redacts an AWS message about an existing stack if necessary. The message may predate the current secret values. */
export function redactStackMessage(message: string, desired: DesiredStack | null, { tags }: DescribedStack): string {
  if (desired === null) return message;
  const isCurrent = Object.entries(desired.digests ?? {}).every(([name, digest]) => tags[digestTag(name)] === digest);
  return redactSecrets(message, isCurrent ? secretsOf(desired) : null);
}

type Secrets = readonly string[] | null;

/** Returns the text or, if it may contain a secret, a placeholder that says where to find the original. */
export const redactSecrets = (text: string, values: Secrets): string =>
  values === null || values.some((value) => mentions(oneLine(text), oneLine(value)))
    ? "The AWS message is redacted because it may contain a parameter value from a variable or file; see the stack's events"
    : text;

export const redactResult = <T>(result: Result<T, Problem>, values: Secrets): Result<T, Problem> =>
  !result.ok && 'detail' in result.problem
    ? fail({ ...result.problem, detail: redactSecrets(result.problem.detail, values) })
    : result;

function mentions(text: string, value: string): boolean {
  if (value.length <= MIN_LEAK_LENGTH) return value !== '' && text.includes(value);
  for (let offset = 0; offset + MIN_LEAK_LENGTH <= value.length; offset++)
    if (text.includes(value.slice(offset, offset + MIN_LEAK_LENGTH))) return true;
  return false;
}

/** Messages are stored as one line, so values are compared in the same form. */
const oneLine = (text: string): string => text.replace(/\s+/g, ' ');
