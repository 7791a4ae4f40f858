import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { loadRelease } from '../../controller/stacks/rollback-source.ts';
import type { ClusterName } from '../../model/ids.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployPlan } from './deploy-plan.ts';

/**
 * By Docker service: a rendering with the version that it runs. That is not the controller's current one after a rollback,
 * a withdrawal or a hold, and a clone may lack the files of a copy. Only then is the swarm asked for its saved
 * deployments. A service whose version cannot be read is omitted.
 */
export async function readRunningVersions(
  { request, stack, previous, rendered }: DeployPlan,
  live: readonly ServiceView[],
  context: Pick<DeployContext, 'provider' | 'signal'>,
): Promise<ReadonlyMap<string, RenderedStack>> {
  const known = previous ? [previous, rendered] : [rendered];
  const versions = new Map<string, RenderedStack>();
  let isReachable = true;
  for (const { name } of rendered.desired.services) {
    const hash = live.find((service) => service.name === name)?.labels[LABEL.deployed];
    if (hash === undefined) continue;
    const hasVersion = ({ desired }: RenderedStack) =>
      desired.services.some((one) => one.name === name && one.hash === hash);
    if (isReachable && !known.some(hasVersion)) {
      const opened = await context.provider().catch(() => null);
      const wanted = { stack: stack.name, hash, service: name };
      const saved =
        opened && (await loadRelease(request.cluster as ClusterName, opened.provider, wanted, context.signal));
      if (saved && 'rendered' in saved) known.push(saved.rendered);
      else isReachable = saved?.isGone === true;
    }
    const version = known.find(hasVersion);
    if (version) versions.set(name, version);
  }
  return versions;
}
