import type { OutsideLinks } from '../../spec-files/outside-links.ts';

/** Fields that select behavior, and never have a file's content. */
const CODES = new Set(['kind', 'reason', 'provider', 'digest', 'hash']);

/** Hides the values of linked files in every text of a plan, whichever format prints it. */
export function hideLinkedValues<T extends { readonly warnings: readonly string[] }>(plan: T, links: OutsideLinks): T {
  const redacted = JSON.stringify(plan, (key, value: unknown) =>
    typeof value === 'string' && !CODES.has(key) ? links.redact(value) : value,
  );
  return { ...JSON.parse(redacted), warnings: links.addTo(plan.warnings) };
}
