import type { EventKind } from '../../../src/simulation/scenario.ts';
import type { Written } from './draw-spec.ts';

/** Changes drawn documents where a story needs certain values; the rest stays as it was drawn. */

type Spec = Written['spec'];
export const withSpec = (doc: Written, change: Partial<Spec>): Written => ({
  ...doc,
  spec: { ...doc.spec, ...change },
});
export const edit = (doc: Written): EventKind => ({ kind: 'edit', text: JSON.stringify(doc) });

/** Sets the node count of the first worker pool. */
export function withWorkers(
  doc: Written,
  count: number,
  more: Partial<NonNullable<Spec['workers']>[number]> = {},
): Written {
  const [first, ...others] = doc.spec.workers ?? [];
  return withSpec(doc, { workers: [{ name: 'web', ...first, ...more, count }, ...others] });
}
export const withManagers = (doc: Written, count: 1 | 3 | 5 | 7): Written =>
  withSpec(doc, { managers: { ...doc.spec.managers, count, availability: 'Active' } });
/** Changes the machine spec, so that all machines are outdated. */
export const withNewMachines = (doc: Written, downloads: number): Written =>
  withSpec(doc, { engine: { config: { 'max-concurrent-downloads': downloads } } });
export const withRollout = (doc: Written, change: Spec['rollout']): Written =>
  withSpec(doc, { rollout: { ...doc.spec.rollout, ...change } });
