import { isDeepStrictEqual } from 'node:util';
import { specHashOf } from '../../model/desired.ts';
import { stackRoutesOf } from '../../model/sites/route.ts';
import { filesHashOf } from '../../model/stack.ts';
import { checkedOutCommit } from '../../spec-files/delivery/local-version.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';
import { withText } from '../../spec-files/delivery/parts/spec-parts.ts';
import type { WaitTarget } from '../wait/evaluate-wait.ts';
import type { DeployPlan } from './deploy-plan.ts';

/** What the status must show before `skep deploy` reports success. Other stacks do not count. */
export async function waitTargetOf({
  request,
  paths,
  release,
  located,
  text,
  spec,
  current,
  status,
  project,
  stack,
  ports,
  rendered,
}: DeployPlan): Promise<WaitTarget> {
  const checkedOut = await checkedOutCommit(located.file.path);
  // On AWS, a port opens through a change of the cluster.
  const { aws } = spec.spec;
  const needsCluster = request.open.length > 0 || !isDeepStrictEqual(aws?.network, current.spec.aws?.network);
  const needsBalancer = Boolean(aws?.balancer) && ports.length + (stack.routes?.length ?? 0) > 0;
  const routes = stackRoutesOf(stack);
  const served = status?.status.routes?.filter((route) => route.stack === stack.name) ?? [];
  const keepsRoutes =
    isDeepStrictEqual(project.existing?.routes, stack.routes) && served.every(({ isUpdating }) => !isUpdating);
  const successor = { earlierHash: status?.status.specHash ?? null, routes };
  return {
    for: 'Deployed',
    // The push of a copied stack may have merged its spec.
    specHash: release ? specHashOf(spec) : await sentSpecHashOf(withText(located, text).document.spec ?? spec, paths),
    needsController: true,
    ...(checkedOut && { checkedOut }),
    stacks: { [stack.name]: filesHashOf(rendered.desired) },
    only: { stack: stack.name, after: stack.after, needsCluster, keepsRoutes },
    needsBalancer,
    // The status does not show whether another version has this one's changes of the cluster.
    ...(!needsCluster && !needsBalancer && { successor }),
  };
}
