import type { RenderedStack } from '../../compose/rendered-stack.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { isSystemPath } from '../../model/data/admission.ts';
import { colocatedUsers, isFreelyPlaced } from '../../model/data/colocation.ts';
import { type DataUser, declaredUserOf } from '../../model/data/data-users.ts';
import { filesWithNonPlainData } from '../../model/data/non-plain-data.ts';
import { splitImage } from '../../model/image-reference.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { describeEmptiedVolumes, imageVolumesOf } from '../../operations/deploy/inspect/new-volumes.ts';
import { nameList } from '../../report/words.ts';

export const hasOneNode = ({ spec }: ClusterSpec): boolean => spec.managers.count === 1 && spec.workers.length === 0;

/** What the plan of `skep deploy` says about the nodes' disks. Pure. */
export function describeStorage(plan: DeployPlan): readonly string[] {
  const { project, stack, rendered, previous } = plan;
  const { services } = filesWithNonPlainData(rendered.desired, stack);
  const users = services.map((service) => declaredUserOf(stack.name, service));
  const isNew = !project.existing && (stack.edition ?? 1) >= 2;
  const placed = users.flatMap((user) => (user.isGlobal || isFreelyPlaced(user) ? [] : user.mounts));
  const keys = (isNew && !hasOneNode(plan.spec) ? colocatedUsers(users) : [])
    .filter(({ writes }) => !writes.some((source) => placed.includes(source)))
    .map(({ name }) => composeKeyOf(name, stack.name));
  const binds = bindsOf(rendered).filter((path) => !previous || !bindsOf(previous).includes(path));
  return [
    ...describeEmptiedVolumes(plan),
    ...users.flatMap((user) => describeImagePin(user, users, plan)),
    ...(hasOneNode(plan.spec) ? [] : users.flatMap((user) => describePinnedReplicas(user, plan))),
    ...(keys.length > 0
      ? [`The data of ${nameList(keys)} stays on one node, if one has room. Losing that node stops the application.`]
      : []),
    ...(binds.length > 0
      ? [
          `Unlike Compose, Swarm does not create ${nameList(binds)}. A task starts only on a node that has the paths that it binds.`,
        ]
      : []),
  ];
}

/** More replicas of a pinned service add no fault tolerance. */
function describePinnedReplicas(
  { name, hasHome, replicas }: DataUser,
  { stack, status }: DeployPlan,
): readonly string[] {
  const { services = [], volumes = [] } = status?.status ?? {};
  const before = services.find((service) => service.name === name)?.declared ?? 1;
  if (!hasHome || replicas <= Math.max(1, before)) return [];
  const node = volumes.find((volume) => volume.node && volume.users.includes(name))?.node ?? 'one node';
  return [
    `All ${replicas} replicas of ${composeKeyOf(name, stack.name)} run on ${node}, which has their volumes. They are all down while that node is.`,
  ];
}

/** For a service whose image's `VOLUME` pins it, or makes it look like a database server: the edit that undoes that. */
function describeImagePin(user: DataUser, users: readonly DataUser[], plan: DeployPlan): readonly string[] {
  const key = composeKeyOf(user.name, plan.stack.name);
  const volumes = imageVolumesOf(plan).filter((volume) => volume.key === key);
  if (volumes.length === 0) return [];
  const paths = nameList(volumes.map(({ path }) => path));
  const isNew = volumes.some((volume) => volume.isNew);
  if (
    isNew &&
    mayBeClient(
      user,
      users,
      volumes.map(({ name }) => name),
    )
  )
    return [
      `${key} gets a volume for ${paths}, as a database server does. If it only runs a client such as pg_dump, add ${LABEL.database}: client under deploy.labels.`,
    ];
  if (!user.hasHome || !user.sources.every((source) => volumes.some(({ name }) => name === source))) return [];
  const pin = `${key} is pinned to one node by its image's VOLUME ${paths}, and is down while that node is`;
  const discard = `add ${LABEL.data}: discard under deploy.labels`;
  if (!user.sources.every((source) => user.kinds[source] === 'scratch'))
    return isNew && !user.database && user.apparentCaches.length === 0
      ? [`${pin}. If it is only a cache, ${discard}.`]
      : [];
  // A release, and not the entry, has the list of a released stack.
  const edit = plan.stack.released ? discard : `remove ${key} from imageVolumes in the stack's entry`;
  const names = nameList(volumes.map(({ name }) => name));
  return [
    `${pin}. To unpin it, ${edit}. That restarts it, and ${names} stays on the node, whose removal it holds until you delete it.`,
  ];
}

/** Its data directory is only that of its image, which another service of the stack runs too. */
function mayBeClient(user: DataUser, users: readonly DataUser[], imageVolumes: readonly string[]): boolean {
  const isSameImage = (other: DataUser): boolean => splitImage(other.image).name === splitImage(user.image).name;
  return (
    imageVolumes.includes(user.database?.location?.source ?? '') &&
    users.some((other) => other !== user && other.database?.location && isSameImage(other))
  );
}

const bindsOf = ({ file }: RenderedStack): readonly string[] => [
  ...new Set(
    Object.values(file.services)
      .flatMap(({ volumes = [] }) => volumes)
      .flatMap(({ type, source = '' }) => (type === 'bind' && !isSystemPath(source) ? source : [])),
  ),
];
