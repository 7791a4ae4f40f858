import type { DeclaredSpec } from '../model/stack.ts';
import { OPERATOR_LABELS, specFieldsOf } from '../model/swarm/spec-fields.ts';

interface SentSpec {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly TaskTemplate: {
    readonly Placement?: { readonly Constraints?: readonly string[] | null } | null;
    readonly ContainerSpec?: { readonly Healthcheck?: { readonly StartInterval?: number } | null } | null;
  };
}

function olderHealthcheckOf({ TaskTemplate }: SentSpec): Pick<DeclaredSpec, 'olderHealthcheck'> {
  const { StartInterval, ...Healthcheck } = TaskTemplate.ContainerSpec?.Healthcheck ?? {};
  const digest = StartInterval && specFieldsOf({ TaskTemplate: { ContainerSpec: { Healthcheck } } }).healthcheck;
  return digest ? { olderHealthcheck: digest } : {};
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
      const fields = specFieldsOf(spec);
      return [spec.Name, { fields, ...olderHealthcheckOf(spec), constraints, labels: Object.fromEntries(labels) }];
    }),
  );
