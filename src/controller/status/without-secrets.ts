import type { Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { isSameJson } from '../../model/same-json.ts';
import { mapStrings, redactSpec, redactText } from '../../model/spec-secrets.ts';

/** Redacts the record for readers of the status. Machine hash inputs that may include a secret are dropped. */
export function withoutSecrets(result: Result<ClusterRecord | null, Problem>): Result<ClusterRecord | null, Problem> {
  if (!result.ok || result.value === null) return result;
  const { spec, hashInputs } = result.value;
  const safeInputs = Object.entries(hashInputs).filter(([, inputs]) => !mayHaveSecret(inputs));
  return { ok: true, value: { ...result.value, spec: redactSpec(spec), hashInputs: Object.fromEntries(safeInputs) } };
}

/** Apart from `engineConfig`, the inputs have the names that they have in the provider's block of the spec. */
const mayHaveSecret = (inputs: unknown): boolean =>
  (typeof inputs === 'object' && inputs !== null && 'engineConfig' in inputs) ||
  ['spec.aws', 'spec.cloud'].some((block) => !isSameJson(mapStrings(inputs, block, redactText), inputs));
