import type { TimedCaller } from '../../base/caller.ts';
import { type Engine, segment } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { AsyncResult } from '../../model/problem.ts';
import type { NodeConnector } from '../../providers/provider.ts';
import type { ComposeContainer, ComposeObjects } from '../deploy/takeover-override.ts';
import { engineOf } from './task-containers.ts';

const LABEL = 'com.docker.compose';

/** The fields that this file reads from `GET /containers/ID/json`. */
interface Details {
  readonly Image: string;
  readonly Config: { readonly Image: string; readonly Labels: Readonly<Record<string, string>> };
  readonly Mounts: readonly { Type: string; Name?: string; Source: string; Destination: string }[] | null;
}

interface VolumeList {
  readonly Volumes: readonly { Name: string; Labels: Readonly<Record<string, string>> | null }[] | null;
}

interface ImageDetails {
  readonly RepoDigests: readonly string[] | null;
}

/** The containers, including stopped ones, and the volumes that `docker compose up` created on one node. */
export function listComposeObjects(
  provider: NodeConnector,
  cluster: ClusterName,
  node: MachineId,
  { clock, signal }: TimedCaller,
): AsyncResult<ComposeObjects> {
  const engine = engineOf(provider, cluster, node, clock);
  return tryEngineCall(node, signal, () => list(engine, node, signal)).finally(() => engine.close());
}

async function list(engine: Engine, node: string, signal: AbortSignal): Promise<ComposeObjects> {
  const get = <T>(path: string, query = {}) => engine.call<T>({ method: 'GET', path, query }, signal);
  const filters = { label: [`${LABEL}.oneoff=False`] };
  const containers: ComposeContainer[] = [];
  for (const { Id } of await get<readonly { Id: string }[]>('/containers/json', { all: true, filters })) {
    const { Image, Config, Mounts } = await get<Details>(`/containers/${Id}/json`);
    // The containerd image store deletes the record of an image whose tag has moved.
    const image = await get<ImageDetails>(`/images/${segment(Image)}/json`).catch(() => null);
    containers.push({
      node,
      project: Config.Labels[`${LABEL}.project`] ?? '',
      service: Config.Labels[`${LABEL}.service`] ?? '',
      image: Config.Image,
      digests: image?.RepoDigests ?? [],
      mounts: (Mounts ?? []).map(({ Type, Name, Source, Destination }) => ({
        type: Type,
        source: Name || Source,
        target: Destination,
      })),
    });
  }
  const { Volumes } = await get<VolumeList>('/volumes', { filters: { label: [`${LABEL}.project`] } });
  const volumes = (Volumes ?? []).map(({ Name, Labels }) => ({
    name: Name,
    project: Labels?.[`${LABEL}.project`] ?? '',
  }));
  return { containers, volumes };
}
