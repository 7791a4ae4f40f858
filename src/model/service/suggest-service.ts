import { nearest } from '../cluster-spec/suggest.ts';

const MAX_LISTED = 12;

/** The end of the error for an unknown service. People often omit the stack's name. */
export function suggestService(wrong: string, known: readonly string[]): string {
  const inStacks = known.filter((name) => name.endsWith(`_${wrong}`));
  const meant = inStacks.slice(0, MAX_LISTED).join(' or ') || nearest(wrong, known);
  if (meant) return `did you mean ${meant}?`;
  const more = known.length > MAX_LISTED ? ` and ${known.length - MAX_LISTED} more` : '';
  return `the services are ${known.slice(0, MAX_LISTED).join(', ') || 'none'}${more}.`;
}
