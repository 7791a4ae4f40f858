import type { DeclaredSpec } from '../model/stack.ts';
import { OPERATOR_LABELS, specFieldsOf } from '../model/swarm/spec-fields.ts';

interface SentSpec {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly TaskTemplate: { readonly Placement?: { readonly Constraints?: readonly string[] | null } | null };
}

/**
 * Service → what its files declare, for comparison with the running service.
 * @param specs the services that the docker client would create in an empty swarm
 */
export const declaredSpecsOf = (specs: readonly unknown[]): Readonly<Record<string, DeclaredSpec>> =>
  Object.fromEntries(
    (specs as readonly SentSpec[]).map((spec) => {
      const labels = Object.entries(spec.Labels ?? {}).filter(([name]) => OPERATOR_LABELS.includes(name));
      const constraints = spec.TaskTemplate.Placement?.Constraints ?? [];
      return [spec.Name, { fields: specFieldsOf(spec), constraints, labels: Object.fromEntries(labels) }];
    }),
  );
