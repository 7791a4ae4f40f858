import { isScheduled } from '../../../model/jobs/schedule.ts';
import { STACK_IMAGE_LABEL } from '../../../model/stack.ts';
import { userLabelsAndConstraints } from './compose-service.ts';
import type { LiveNetwork, ServiceSpec } from './live-swarm.ts';

/** Computes which fields of a service would change if its compose file were deployed. Pure. */

interface Difference {
  /** The field's path in the Docker API, e.g. `TaskTemplate.ContainerSpec.Env`. */
  readonly field: string;
  /** True if the values are equivalent and differ only in order or representation. Docker restarts tasks even then. */
  readonly isCosmetic: boolean;
}

/** The defaults that Docker applies to unset fields and reports on inspection. */
const DEFAULTS: Readonly<Record<string, unknown>> = {
  Isolation: 'default',
  Runtime: 'container',
  Protocol: 'tcp',
  PublishMode: 'ingress',
  Propagation: 'rprivate',
  FailureAction: 'pause',
  Order: 'stop-first',
  Condition: 'any',
  Replicas: 1,
};
/** Fields where a zero value differs from unset: Docker would restart the tasks. */
const ZERO_IS_SIGNIFICANT = ['Init', 'Delay', 'Window', 'StopGracePeriod', 'Replicas'];
/** Fields where an empty object equals unset. For other fields, Docker distinguishes the two. */
const MAPS = ['Labels', 'Options', 'Sysctls', 'DriverOpts'];

/**
 * @param live the spec as the engine lists it
 * @param next the spec as the docker client would send it
 * @param isNew the service is recreated anyway, so equivalent representations count as equal
 */
export function specDifferences(
  live: ServiceSpec,
  next: ServiceSpec,
  networks: readonly LiveNetwork[],
  isNew = false,
): readonly Difference[] {
  const [before, after] = [live, next].map((spec) => comparable(spec, networks, isNew));
  return [...differences(before, after, '')];
}

/** Normalizes equivalent notations, and removes what skep and the registry add. */
function comparable(spec: ServiceSpec, networks: readonly LiveNetwork[], isNew: boolean): unknown {
  const { TaskTemplate: task, EndpointSpec } = spec;
  const { [STACK_IMAGE_LABEL]: _, ...labels } = spec.Labels ?? {};
  const userDefined = userLabelsAndConstraints(labels, task.Placement?.Constraints ?? []);
  const idOf = (target: string): string => networks.find(({ Name }) => Name === target)?.Id ?? target;
  return stripDefaults(isNew, '', {
    ...spec,
    Mode: isScheduled(labels) ? { ...spec.Mode, Replicated: {} } : spec.Mode,
    Labels: userDefined.labels,
    EndpointSpec: { ...EndpointSpec, Mode: EndpointSpec?.Mode === 'vip' ? '' : EndpointSpec?.Mode },
    TaskTemplate: {
      ...task,
      Placement: { ...task.Placement, Constraints: userDefined.constraints, Platforms: null },
      Networks: task.Networks?.map((attachment) => ({ ...attachment, Target: idOf(attachment.Target) })),
    },
  });
}

/** Strips default and empty values. Undefined if nothing remains. */
function stripDefaults(isNew: boolean, name: string, value: unknown): unknown {
  if (value === null || value === undefined || value === DEFAULTS[name]) return undefined;
  if (Array.isArray(value))
    return value.length > 0 ? value.map((item) => stripDefaults(isNew, '', item) ?? item) : undefined;
  if (typeof value !== 'object') return value || ZERO_IS_SIGNIFICANT.includes(name) ? value : undefined;
  const entries = Object.entries(value).flatMap(([key, child]) => {
    const stripped = stripDefaults(isNew, key, child);
    return stripped === undefined ? [] : [[key, stripped] as const];
  });
  return entries.length === 0 && (isNew || MAPS.includes(name)) ? undefined : Object.fromEntries(entries);
}

const isFields = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function* differences(before: unknown, after: unknown, field: string): Generator<Difference> {
  if (isFields(before) && isFields(after)) {
    for (const key of new Set([...Object.keys(before), ...Object.keys(after)]))
      yield* differences(before[key], after[key], field === '' ? key : `${field}.${key}`);
    return;
  }
  if (canonicalJson(before) === canonicalJson(after)) return;
  const [left, right] = [before, after].map((value) => {
    const normalized = stripDefaults(true, '', value);
    return Array.isArray(normalized) ? normalized.map(canonicalJson).sort().join() : canonicalJson(normalized);
  });
  yield { field, isCosmetic: left === right };
}

const canonicalJson = (value: unknown): string | undefined => JSON.stringify(value, sortedKeys);

const sortedKeys = (_: string, value: unknown): unknown =>
  isFields(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
