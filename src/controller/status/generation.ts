import type { StatusInput } from './status-input.ts';

interface Generations {
  readonly generation: number;
  readonly observedGeneration: number;
}

/**
 * Computes the spec generation. A spec that is not yet accepted is one ahead of the record. A rejected spec still
 * counts as observed, because kstatus checks the generation before `Stalled`.
 * The generation never decreases while a record exists, even if a rejected spec is reverted.
 */
export function generationsOf({ declared, observed, record, before }: StatusInput, stalled: boolean): Generations {
  const last = before?.metadata.generation ?? 1;
  if (!observed.record.ok) {
    return { generation: last, observedGeneration: stalled ? last : (before?.status.observedGeneration ?? 1) };
  }
  if (record === null) return { generation: 1, observedGeneration: 1 };
  const pending = declared.kind === 'document' && declared.desired.specHash !== record.specHash;
  const generation = Math.max(record.generation + (pending ? 1 : 0), last);
  return { generation, observedGeneration: pending && !stalled ? record.generation : generation };
}
