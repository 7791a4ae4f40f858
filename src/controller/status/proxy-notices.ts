import { DEFAULT_PROXY_IMAGE } from '../../model/cluster-spec/routes-schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import { nodeSubject, serviceSubject } from '../../model/problems/subject.ts';
import { isFormerProxyImage, isProxyImage, runningProxyImage } from '../../model/sites/proxy-image.ts';
import { LOADER_SERVICE, PROXY_SERVICE } from '../../model/sites/route.ts';
import type { ClusterStatus, Notice } from '../../model/status/status.ts';

export const proxyNotices = (observed: Observed, desired: Desired | null): Notice[] => [
  ...imageNotices(observed, desired),
  ...outdatedNodeNotices(observed),
];

function outdatedNodeNotices({ cluster, swarm, routes = [] }: Observed): Notice[] {
  const members = (swarm.ok && swarm.value?.members) || [];
  return [...new Set(routes.flatMap(({ outdatedNodes = [] }) => outdatedNodes))].map((node) => {
    const isPaused = members.some(({ hostname, availability }) => hostname === node && availability === 'pause');
    const why = isPaused ? 'the node is paused' : `${LOADER_SERVICE} has not loaded the current ones there`;
    return {
      kind: 'RoutesOutdated',
      subject: nodeSubject(node),
      what: `the proxy on ${node} may serve outdated routes and certificates, because ${why}`,
      ...remediedBy(
        isPaused
          ? 'the node gets the current ones when it is active again'
          : commandStep('for the reason, run ', SKEP.ps(cluster, LOADER_SERVICE)),
      ),
    };
  });
}

/** No site depends on a running loader, so it is never down or failing. `RoutesOutdated` reports what its absence means. */
export function withoutLoaderFaults<
  T extends Pick<ClusterStatus, 'services' | 'servicesBelowStrength' | 'pendingTasks'>,
>(counts: T): T {
  if (!counts.services?.some(({ name }) => name === LOADER_SERVICE)) return counts;
  return {
    ...counts,
    services: counts.services.map((service) => {
      const { cause: _, isHanging: __, downtime: ___, ...rest } = service;
      return service.name === LOADER_SERVICE ? rest : service;
    }),
    servicesBelowStrength: counts.servicesBelowStrength.filter(({ name }) => name !== LOADER_SERVICE),
    pendingTasks: counts.pendingTasks.filter(({ service }) => service !== LOADER_SERVICE),
  };
}

/** skep never changes the image of a running proxy by itself, so it names the command that does. */
function imageNotices({ cluster, swarm }: Observed, desired: Desired | null): Notice[] {
  const image = runningProxyImage(swarm.ok ? swarm.value?.services : null);
  if (!desired || image === undefined || !isFormerProxyImage(image)) return [];
  // The spec already names another image, and the routes report why the proxy lacks it.
  if (!isProxyImage(image, desired.spec.spec.https?.image)) return [];
  return [
    {
      kind: 'ProxyOutdated',
      subject: serviceSubject(PROXY_SERVICE),
      what: `the proxy ${PROXY_SERVICE} runs ${image}, and this version of skep is tested with ${DEFAULT_PROXY_IMAGE}, which drops request headers whose names contain _ or a dot`,
      ...remediedBy(
        commandStep(
          'to restart the proxy with that image: ',
          SKEP.update(cluster, 'spec.https.image', DEFAULT_PROXY_IMAGE),
        ),
      ),
    },
  ];
}
