import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { RELEASE_KIND, STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { listStackResources } from './clean.ts';
import { decodeRelease, releaseNameOf } from './saved-release.ts';
import { namesIn } from './stack-file.ts';

/** Stores releases as Docker configs of their stack, so that `docker stack rm` removes them too. */

export async function saveRelease(engine: Engine, stack: string, hash: string, data: string, signal: AbortSignal) {
  const body = {
    Name: releaseNameOf(stack, hash),
    Labels: { [STACK_LABEL]: stack, [LABEL.kind]: RELEASE_KIND },
    Data: data,
  };
  await engine.call({ method: 'POST', path: '/configs/create', body }, signal).catch(ignoreStatus(409));
}

/** The data of those of these releases that exist, by the names of their configs. */
export async function readReleases(
  engine: Engine,
  stack: string,
  hashes: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  type Config = { readonly Spec: { readonly Name: string; readonly Data?: string } };
  const names = hashes.map((hash) => releaseNameOf(stack, hash));
  const configs = await listStackResources<Config>(engine, 'configs', stack, signal);
  return new Map(configs.flatMap(({ Spec: { Name, Data = '' } }) => (names.includes(Name) ? [[Name, Data]] : [])));
}

/** The names of these releases' own configs, and of the configs and secrets that they need. */
export const namesNeededBy = (stack: string, releases: ReadonlyMap<string, string>): readonly string[] =>
  [...releases].flatMap(([name, data]) => [
    name,
    ...namesIn(stack, { services: {}, ...decodeRelease(stack, data)?.file, networks: {} }),
  ]);
