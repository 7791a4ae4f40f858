import { isSameJson } from '../same-json.ts';
import { specFieldsOf } from './spec-fields.ts';

/**
 * Swarm retains a task that differs from its service only in constraints, without comparing their endpoints (swarmkit,
 * `IsTaskDirty`). So a task that started before skep pinned its service keeps its old ports until a forced update.
 */

export interface TaskSpec {
  readonly ContainerSpec?: { readonly Image?: string };
  readonly Placement?: object | null;
}

interface ServiceSpec {
  readonly EndpointSpec?: object | null;
}

const constraintsOf = ({ Placement }: TaskSpec): unknown => Reflect.get(Placement ?? {}, 'Constraints') ?? [];
const restOf = (spec: TaskSpec) => [spec.ContainerSpec?.Image, specFieldsOf({ TaskTemplate: spec })];
const endpointOf = ({ EndpointSpec }: ServiceSpec) => specFieldsOf({ EndpointSpec });

/** Every observation asks this, so the digests, which ignore defaults, are computed only if something differs. */
export const changesEndpoint = (before: ServiceSpec, after: ServiceSpec): boolean =>
  !isSameJson(before.EndpointSpec ?? {}, after.EndpointSpec ?? {}) &&
  !isSameJson(endpointOf(before), endpointOf(after));

export const isRetainedTask = (task: TaskSpec = {}, template: TaskSpec = {}): boolean =>
  !isSameJson(constraintsOf(task), constraintsOf(template)) && isSameJson(restOf(task), restOf(template));
