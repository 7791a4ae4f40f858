import { passwordsIn } from '../../../model/passwords.ts';

/** Finds further copies of values that were hidden as secrets, in fields that look harmless on their own. Pure. */

export interface KnownSecret {
  /** The variable of secrets.env that holds it. */
  readonly variable: string;
  readonly value: string;
  /** False if the value was extracted only because it could not be shown to be harmless. */
  readonly isPassword: boolean;
}

/** Shorter values that are not known to be passwords are mostly settings, such as `smtp`. */
const MIN_UNNAMED_LENGTH = 12;
/** A shorter password counts only as a whole word: `root` is not in `chroot`. */
const MIN_SUBSTRING_LENGTH = 8;

/** @param variables variable → value, as in secrets.env */
export const knownSecretsIn = (variables: Readonly<Record<string, string>>): readonly KnownSecret[] =>
  Object.entries(variables).flatMap(([variable, value]) => [
    ...passwordsIn(variable, value).map((password) => ({ variable, value: password, isPassword: true })),
    ...(value.length >= MIN_UNNAMED_LENGTH ? [{ variable, value, isPassword: false }] : []),
  ]);

/** Whether the text contains the secret, also with URL encoding on either side. */
export function contains(text: string, { value }: KnownSecret): boolean {
  const haystacks = new Set([text, urlDecoded(text)]);
  const needles = new Set([value, urlDecoded(value)]);
  return [...needles].some((needle) => {
    if (needle.length >= MIN_SUBSTRING_LENGTH) return [...haystacks].some((haystack) => haystack.includes(needle));
    const word = new RegExp(`(?<![A-Za-z0-9])${needle.replace(/\W/g, '\\$&')}(?![A-Za-z0-9])`);
    return [...haystacks].some((haystack) => word.test(haystack));
  });
}

const urlDecoded = (text: string): string =>
  text.replace(/%([0-7][0-9a-f])/gi, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));

/** The passwords that any key or string of a compose file contains. */
export function passwordsLeftIn(file: unknown, secrets: readonly KnownSecret[]): readonly KnownSecret[] {
  const texts = textsIn(file);
  return secrets.filter((secret) => secret.isPassword && texts.some((text) => contains(text, secret)));
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  if (Array.isArray(value)) return value.flatMap(textsIn);
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => [key, ...textsIn(child)]);
}
