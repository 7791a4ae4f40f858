import { DEFAULT_PROXY_IMAGE } from '../../model/cluster-spec/routes-schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import { isFormerProxyImage, isProxyImage, runningProxyImage } from '../../model/sites/proxy-image.ts';
import { PROXY_SERVICE } from '../../model/sites/route.ts';
import type { Notice } from '../../model/status/status.ts';

/** skep never changes the image of a running proxy by itself, so it names the command that does. */
export function proxyNotices({ cluster, swarm }: Observed, desired: Desired | null): Notice[] {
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
