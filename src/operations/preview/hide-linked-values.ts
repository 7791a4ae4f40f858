import { OBSERVATION_ONLY_REASON } from '../../model/step.ts';
import type { OutsideLinks } from '../../spec-files/outside-links.ts';

/** Fields that select behavior, and never have a file's content. */
const CODES = new Set(['kind', 'reason', 'provider', 'digest', 'hash', 'ask', 'basis', 'location']);

/** Hides the values of linked files in every text of a plan, whichever format prints it. */
export function hideLinkedValues<T extends { readonly warnings: readonly string[] }>(plan: T, links: OutsideLinks): T {
  const redacted = JSON.stringify(plan, (key, value: unknown) => {
    if (typeof value !== 'string' || CODES.has(key) || value === OBSERVATION_ONLY_REASON) return value;
    // The totals of a plan depend on the first word of each subject.
    const prefix = (key === 'subject' && /^(service|stack|route) /.exec(value)?.[0]) || '';
    return prefix + links.redact(value.slice(prefix.length));
  });
  return { ...JSON.parse(redacted), warnings: links.addTo(plan.warnings) };
}
