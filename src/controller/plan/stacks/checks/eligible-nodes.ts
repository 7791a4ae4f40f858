import { nodesRunning } from '../../../../model/data/volume-locations.ts';
import { isShippedImage } from '../../../../model/shipped-images.ts';
import type { DesiredService, ImagePull } from '../../../../model/stack.ts';
import { meetsConstraints } from '../../../../model/swarm/constraints.ts';
import { type Member, PLAIN_SERVICE, type ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { acceptsTasks, capacitiesOf, unschedulableReason } from '../../drains/placement.ts';
import { HOLD_BACK, intentOf, isManagedMember, membersWithoutMachine } from '../../nodes.ts';
import { canScaleUpFor, registryArch } from '../../pools/pending-tasks.ts';
import { declaredImage, imageDifference } from '../diff/comparison.ts';
import { wasDeployedWith } from '../drift/baseline.ts';
import type { StackSituation } from '../stack-plan.ts';
import { newBindsOf } from './new-binds.ts';

/** The nodes on which the new version of a service could run. */

const liveServiceOf = ({ name }: DesiredService, { liveServices }: StackSituation): ServiceView | undefined =>
  liveServices.find((service) => service.name === name);

/**
 * The nodes that may get the service's new tasks: normally all that accept tasks or that a rollout has only paused. A
 * deployment keeps a service with local data on its current nodes if its constraints allow that, and `isPinned` is then
 * true.
 */
function candidatesFor(declared: DesiredService, stack: StackSituation) {
  const { swarm } = stack.situation;
  const members = swarm.members.filter((member) => acceptsTasks(member) || intentOf(member) === HOLD_BACK);
  const service = liveServiceOf(declared, stack);
  const currentHostnames = declared.data && service ? nodesRunning(service, swarm) : [];
  const withData = members.filter(
    (member) => currentHostnames.includes(member.hostname) && meetsDeclaredConstraints(declared, member),
  );
  return { members: withData.length > 0 ? withData : members, isPinned: withData.length > 0 };
}

const meetsDeclaredConstraints = ({ needs }: DesiredService, member: Member): boolean =>
  meetsConstraints(needs?.constraints ?? [], member);

/** The cluster's nodes on which the declared version of the service may be scheduled. */
export function eligibleNodesOf(declared: DesiredService, stack: StackSituation): ImagePull['nodes'] {
  const { members } = candidatesFor(declared, stack);
  return stack.situation.nodes.flatMap(({ machine, member }) =>
    member && members.some(({ id }) => id === member.id) && meetsDeclaredConstraints(declared, member)
      ? { machine: machine.id, hostname: member.hostname, arch: registryArch(member.platform.arch) }
      : [],
  );
}

/** The hostnames of the eligible swarm members that are no machines of the cluster, so that skep cannot reach them. */
export function eligibleUnmanagedOf(declared: DesiredService, stack: StackSituation): readonly string[] {
  const { nodes, swarm, desired } = stack.situation;
  const { members } = candidatesFor(declared, stack);
  return membersWithoutMachine(nodes, swarm).flatMap((member) =>
    members.includes(member) && !isManagedMember(member, desired.spec) && meetsDeclaredConstraints(declared, member)
      ? member.hostname
      : [],
  );
}

/**
 * The images to check before these services are deployed, each with the nodes that may have to run it. Omits a service
 * without replicas. Unless it mounts a new host path, also omits one whose image is unchanged, or was sent by `skep
 * deploy` and uses no data.
 */
export function imagePullsOf(services: readonly DesiredService[], stack: StackSituation): readonly ImagePull[] {
  return services.flatMap((declared) => {
    const service = liveServiceOf(declared, stack);
    if (!declared.image || declared.isIdle) return [];
    const binds = newBindsOf(declared, service);
    // `imageGate` has found such an image on every node. Only a database's version and new paths remain to be read there.
    if (isShippedImage(declared.image) && !declared.storage && !declared.data && binds.length === 0) return [];
    if (
      service &&
      binds.length === 0 &&
      (wasDeployedWith(declared, service, stack) || !imageDifference(declared, service, stack))
    )
      return [];
    const digest = service?.deployment?.spec?.digest;
    const current = service?.image && (digest ? `${service.image}@${digest}` : service.image);
    return {
      service: declared.name,
      image: declaredImage(declared, stack),
      ...(current && { current }),
      ...(binds.length > 0 && { binds }),
      nodes: eligibleNodesOf(declared, stack),
    };
  });
}

/**
 * Describes the first of these services whose new version fits on no node, or returns null. Skips a service without
 * replicas, one that needs no more than its live version, and one for which a pool can scale up.
 */
export function firstUnplaceable(services: readonly DesiredService[], stack: StackSituation): string | null {
  const { swarm } = stack.situation;
  // The tasks that the deployment replaces free their resources.
  const replaced = services.flatMap((declared) => liveServiceOf(declared, stack)?.id ?? []);
  const remaining = { ...swarm, tasks: swarm.tasks.filter(({ serviceId }) => !replaced.includes(serviceId)) };
  for (const declared of services) {
    const { name, needs, isIdle } = declared;
    const service = liveServiceOf(declared, stack);
    // A new global service may be meant for nodes that join later.
    if (!needs || isIdle || (service ? !needsMore(needs, service) : needs.isGlobal)) continue;
    const { members, isPinned } = candidatesFor(declared, stack);
    const next: ServiceView = { ...PLAIN_SERVICE, ...needs, id: '', name };
    const reason = unschedulableReason(next, capacitiesOf(members, remaining), '');
    if (reason === null || (!isPinned && !needs.isGlobal && canScaleUpFor(next, stack.situation))) continue;
    const suffix = isPinned ? ` (its data is on ${members.map(({ hostname }) => hostname).join(', ')})` : '';
    return `${name} would fit on no node: ${reason}${suffix}`;
  }
  return null;
}

/** Whether the new version has a constraint, a host port or a larger reservation that the live service lacks. */
const needsMore = (needs: NonNullable<DesiredService['needs']>, service: ServiceView): boolean =>
  needs.constraints.some((constraint) => !service.constraints.includes(constraint)) ||
  needs.hostPorts.some((port) => !service.hostPorts.includes(port)) ||
  needs.reservations.nanoCpus > service.reservations.nanoCpus ||
  needs.reservations.memoryBytes > service.reservations.memoryBytes;
