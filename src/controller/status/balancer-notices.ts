import { SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import type { Notice } from '../../model/status/status.ts';

/** Notices about an existing load balancer on AWS. */
export function balancerNotices(
  { infrastructure, cluster, swarm }: Observed,
  desired: Desired | null,
): readonly Notice[] {
  const balancer = desired?.spec.spec.aws?.balancer;
  const { at, withoutTarget = [] } = (infrastructure.ok && infrastructure.value.ports) || {};
  if (!balancer || !at) return [];
  const pools =
    balancer.pools.length > 0
      ? `a pool in spec.aws.balancer.pools (${balancer.pools.join(', ')}) has a ready node, and that `
      : '';
  const { services = [], tasks = [] } = (swarm.ok && swarm.value) || {};
  // A service without a running task has no target in any pool.
  const inHostMode = services.find(
    ({ id, hostPorts }) =>
      withoutTarget.some((port) => hostPorts.includes(`${port}/tcp`)) &&
      tasks.some(({ serviceId, state }) => serviceId === id && state === 'running'),
  );
  const hostMode = inHostMode
    ? `${inHostMode.name} uses host mode, so add the pool of its node to spec.aws.balancer.pools, which defaults to the workers. Also `
    : '';
  const noTarget: Notice = {
    kind: 'NoHealthyTarget',
    what: `the load balancer ${at} has no healthy target for port ${withoutTarget.join(', ')}, so connections to it fail`,
    ...remediedBy(
      commandStep(`${hostMode}check that ${pools}a running service publishes the port: `, SKEP.ps(cluster)),
    ),
  };
  const crossZone: Notice = {
    kind: 'CrossZoneOff',
    what: "the load balancer does not forward across zones, so clients lose their connections when a zone's last node is replaced",
    ...remediedBy(
      commandStep(
        '',
        SKEP.update(cluster, 'spec.aws.balancer.crossZone', true),
        '; traffic between zones costs about $0.02 per GB. To accept the risk, set it to false',
      ),
    ),
  };
  return [...(withoutTarget.length > 0 ? [noTarget] : []), ...(balancer.crossZone === undefined ? [crossZone] : [])];
}
