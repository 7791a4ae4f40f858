import { posix } from 'node:path';
import { ignoreStatus } from '../../docker/containers.ts';
import { type Engine, type EngineCall, segment } from '../../docker/engine.ts';
import { pullImage } from '../../docker/pull.ts';
import { withDefaultTag, withoutDigest } from '../../model/image-reference.ts';

/** Reads the `VOLUME` paths of images through a node, which has the cluster's mirrors and certificates. */

export interface ImageWithVolumes {
  readonly Config?: { readonly Volumes?: Readonly<Record<string, unknown>> | null } | null;
}

export const volumePathsOf = ({ Config }: ImageWithVolumes): readonly string[] =>
  [...new Set(Object.keys(Config?.Volumes ?? {}).map((path) => posix.resolve('/', path)))].sort();

/**
 * A service keeps its image when the tag moves, so that of its container counts. Rejects with Docker's error.
 * @param beforePull called if the node lacks the image. Returns the options of the pull
 */
export async function readServiceImage<Image extends ImageWithVolumes>(
  engine: Engine,
  { service, image }: { readonly service: string; readonly image: string },
  beforePull: () => Promise<Pick<EngineCall, 'registryAuth'>>,
  signal: AbortSignal,
): Promise<Image> {
  const query = { filters: { label: [`com.docker.swarm.service.name=${service}`] } };
  const containers = await engine.call<readonly { readonly Image: string; readonly ImageID: string }[]>(
    { method: 'GET', path: '/containers/json', query },
    signal,
  );
  const running = containers.find(({ Image }) => [image, withDefaultTag(image)].includes(withoutDigest(Image)));
  const inspect = () =>
    engine.call<Image>({ method: 'GET', path: `/images/${segment(running?.ImageID ?? image)}/json` }, signal);
  const present = await inspect().catch(ignoreStatus(404));
  if (!present) await pullImage(engine, image, signal, await beforePull());
  return present ?? inspect();
}
