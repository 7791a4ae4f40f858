import type { Engine } from '../../docker/engine.ts';
import { isSameJson } from '../../model/same-json.ts';
import { specFieldsOf } from '../../model/swarm/spec-fields.ts';

interface TaskSpec {
  readonly ContainerSpec?: { readonly Image?: string };
  readonly Placement?: object;
}

interface Service {
  readonly Spec: { readonly Name: string; readonly TaskTemplate: TaskSpec; readonly EndpointSpec?: object };
}

const endpointOf = ({ Spec: { EndpointSpec } }: Service) => specFieldsOf({ EndpointSpec });
const constraintsOf = ({ Placement }: TaskSpec): unknown => Reflect.get(Placement ?? {}, 'Constraints') ?? [];
const restOf = (spec: TaskSpec) => [spec.ContainerSpec?.Image, specFieldsOf({ TaskTemplate: spec })];

/**
 * The services whose tasks keep their old ports until a forced update. Swarm retains a task that differs from its
 * service only in constraints, without comparing their endpoints (swarmkit, `IsTaskDirty`). That is every task which
 * started before skep pinned its service.
 * @param before the services before a submission
 */
export async function withStaleEndpoints(
  engine: Engine,
  before: readonly Service[],
  after: readonly Service[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const stale: string[] = [];
  for (const service of after) {
    const { Name, TaskTemplate } = service.Spec;
    const earlier = before.find(({ Spec }) => Spec.Name === Name);
    if (!earlier || isSameJson(endpointOf(earlier), endpointOf(service))) continue;
    const query = { filters: { service: [Name], 'desired-state': ['running'] } };
    const tasks = await engine.call<readonly { Spec: TaskSpec }[]>({ method: 'GET', path: '/tasks', query }, signal);
    const isRetained = ({ Spec }: { Spec: TaskSpec }): boolean =>
      !isSameJson(constraintsOf(Spec), constraintsOf(TaskTemplate)) && isSameJson(restOf(Spec), restOf(TaskTemplate));
    if (tasks.some(isRetained)) stale.push(Name);
  }
  return stale;
}
