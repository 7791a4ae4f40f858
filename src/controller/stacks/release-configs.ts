import type { RenderedStack } from '../../compose/render.ts';
import { namesIn } from '../../compose/stack-file.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import type { ClusterName } from '../../model/ids.ts';
import { RELEASE_KIND, STACK_LABEL, type WorkResult } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Provider } from '../../providers/provider.ts';
import { listStackResources } from './clean.ts';
import { managerEngineOf } from './manager-client.ts';
import { decodeRelease, encodeRelease, releaseNameOf } from './saved-release.ts';
import { SUCCEEDED } from './step-result.ts';

/** Stores releases as Docker configs of their stack, so that `docker stack rm` removes them too. */

/** A reconciliation waits for this request. */
const FETCH_TIMEOUT_MS = 10_000;

/** A release that Docker rejects, because it is too large for a config, is only a warning. */
export async function saveRelease(
  engine: Engine,
  stack: string,
  rendered: RenderedStack,
  signal: AbortSignal,
): Promise<WorkResult> {
  const body = {
    Name: releaseNameOf(stack, rendered.desired.hash),
    Labels: { [STACK_LABEL]: stack, [LABEL.kind]: RELEASE_KIND },
    Data: encodeRelease(stack, rendered),
  };
  try {
    await engine.call({ method: 'POST', path: '/configs/create', body }, signal).catch(ignoreStatus(409));
    return SUCCEEDED;
  } catch (error) {
    if (!(error instanceof EngineError && error.status === 400)) throw error;
    return { ...SUCCEEDED, notices: [`this deployment could not be saved for rollbacks: ${error.message}`] };
  }
}

/** The data of the saved deployment with this hash, or of all if it is null. Rejects if no manager responds. */
export async function fetchReleases(
  cluster: ClusterName,
  provider: Pick<Provider, 'dial'>,
  { stack, hash }: { readonly stack: string; readonly hash: string | null },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const engine = managerEngineOf(cluster, provider, FETCH_TIMEOUT_MS);
  const releases = await readReleases(engine, stack, hash === null ? null : [hash], signal).finally(() =>
    engine.close(),
  );
  return [...releases.values()];
}

/** The data of those of these releases that exist, or of all if `hashes` is null, by the names of their configs. */
export async function readReleases(
  engine: Engine,
  stack: string,
  hashes: readonly string[] | null,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  type Spec = { readonly Name: string; readonly Data?: string; readonly Labels?: Readonly<Record<string, string>> };
  const names = hashes?.map((hash) => releaseNameOf(stack, hash));
  const isWanted = ({ Name, Labels }: Spec): boolean => names?.includes(Name) ?? Labels?.[LABEL.kind] === RELEASE_KIND;
  const configs = await listStackResources<{ readonly Spec: Spec }>(engine, 'configs', stack, signal);
  return new Map(configs.flatMap(({ Spec }) => (isWanted(Spec) ? [[Spec.Name, Spec.Data ?? '']] : [])));
}

/** The names of these releases' own configs, and of the configs and secrets that they need. */
export const namesNeededBy = (stack: string, releases: ReadonlyMap<string, string>): readonly string[] =>
  [...releases].flatMap(([name, data]) => [
    name,
    ...namesIn(stack, { services: {}, ...decodeRelease(stack, data)?.file, networks: {} }),
  ]);
