import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { readServiceCall } from '../../docker/service-calls.ts';
import { LOADER_SERVICE, PROXY_KIND, PROXY_VOLUME } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ApiService, ApiServiceSpec, ApiTask } from './api.ts';

/** A restart of the proxy also renews the routes and certificates that it serves after a boot. */

type ProxyFiles = Pick<NonNullable<NonNullable<ApiTask['Spec']>['ContainerSpec']>, 'Configs' | 'Secrets'>;

/** The loader's config and secrets. Null unless a node has accepted them, because the proxy must be able to boot with them. */
export async function readConfirmedFiles(engine: Engine, signal: AbortSignal): Promise<ProxyFiles | null> {
  const loader = await engine.call<ApiService>(readServiceCall(LOADER_SERVICE), signal).catch(ignoreStatus(404));
  if (!loader || loader.Spec.Labels?.[LABEL.kind] !== PROXY_KIND.loader) return null;
  const query = { filters: { service: [loader.ID], 'desired-state': ['running'] } };
  const tasks = await engine.call<readonly ApiTask[]>({ method: 'GET', path: '/tasks', query }, signal);
  const { Configs = [], Secrets = [] } = loader.Spec.TaskTemplate?.ContainerSpec ?? {};
  const isConfirmed = tasks.some(
    ({ Status, Spec }) =>
      Status.State === 'running' && Spec?.ContainerSpec?.Configs?.[0]?.ConfigID === Configs?.[0]?.ConfigID,
  );
  return isConfirmed ? { Configs, Secrets } : null;
}

/** A proxy without the volume has no use for a loader that is left over. */
export function withProxyFiles(spec: ApiServiceSpec, files: ProxyFiles | null): ApiServiceSpec {
  const container = spec.TaskTemplate?.ContainerSpec;
  if (!files || !container?.Mounts?.some(({ Source }) => Source === PROXY_VOLUME)) return spec;
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...container, ...files } } };
}
