import type { Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { HIDDEN_VALUE } from '../../model/spec-changes.ts';

/**
 * Redacts the record for readers of the status. A daemon.json may contain passwords (for a proxy or a log driver), so
 * only the keys of `engine.config` are shown, and machine hash inputs that include it are dropped.
 */
export function withoutSecrets(result: Result<ClusterRecord | null, Problem>): Result<ClusterRecord | null, Problem> {
  if (!result.ok || result.value === null) return result;
  const { spec, hashInputs } = result.value;
  const { engine } = spec.spec;
  const config = redactStrings(engine.config) as typeof engine.config;
  const safeInputs = Object.entries(hashInputs).filter(([, inputs]) => !hasConfig(inputs));
  const value = {
    ...result.value,
    spec: { ...spec, spec: { ...spec.spec, engine: { ...engine, config } } },
    hashInputs: Object.fromEntries(safeInputs),
  };
  return { ok: true, value };
}

const hasConfig = (inputs: unknown): boolean =>
  typeof inputs === 'object' && inputs !== null && 'engineConfig' in inputs;

/** Replaces every string in a JSON value. */
export function redactStrings(value: unknown): unknown {
  if (typeof value === 'string') return HIDDEN_VALUE;
  if (Array.isArray(value)) return value.map(redactStrings);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, redactStrings(inner)]));
}
