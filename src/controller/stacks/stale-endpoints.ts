import type { Engine } from '../../docker/engine.ts';
import { changesEndpoint, isRetainedTask, type TaskSpec } from '../../model/swarm/stale-endpoint.ts';

interface Service {
  readonly Spec: { readonly Name: string; readonly TaskTemplate: TaskSpec; readonly EndpointSpec?: object };
}

/**
 * The services whose tasks keep their old ports until a forced update.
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
    if (!earlier || !changesEndpoint(earlier.Spec, service.Spec)) continue;
    const query = { filters: { service: [Name], 'desired-state': ['running'] } };
    const tasks = await engine.call<readonly { Spec: TaskSpec }[]>({ method: 'GET', path: '/tasks', query }, signal);
    if (tasks.some(({ Spec }) => isRetainedTask(Spec, TaskTemplate))) stale.push(Name);
  }
  return stale;
}
