import { memoizeByIdentity } from '../../../base/memoize.ts';
import { type DataUser, declaredUserOf, userOf } from '../../../model/data/data-users.ts';
import { normalizeSource } from '../../../model/data/volumes.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hostnameOf } from '../backups/disk-identity.ts';
import { matchesMountName } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/** Which services use a source (a named volume or a host directory), and what the nodes list about it. */

/** Computes a value once for each situation. Situations are immutable. */
export function oncePerSituation<T>(compute: (situation: LiveSituation) => T): (situation: LiveSituation) => T {
  const cache = new WeakMap<LiveSituation, T>();
  return (situation) => {
    if (!cache.has(situation)) cache.set(situation, compute(situation));
    return cache.get(situation) as T;
  };
}

const indexBySource = memoizeByIdentity((services: SwarmView['services']) => {
  const bySource = new Map<string, readonly ServiceView[]>();
  for (const service of services)
    for (const source of userOf(service).sources) bySource.set(source, [...(bySource.get(source) ?? []), service]);
  return bySource;
});

export const servicesBySource = ({ services }: SwarmView): ReadonlyMap<string, readonly ServiceView[]> =>
  indexBySource(services);

export const liveServicesBySource = oncePerSituation(({ swarm }) => servicesBySource(swarm));

/**
 * The services as they will be once every stack is deployed or removed. Those outside skep's stacks, and those of a
 * stack whose files are unreadable, stay as they are. Omits the services that have no mounts and are no database.
 */
export const futureUsers = oncePerSituation(({ stacks, swarm, desired }): readonly DataUser[] => {
  const retains = desired.spec.spec.deletionPolicy === 'Retain';
  const changing = stacks.filter((stack) => (stack.desired === null ? !retains : stack.desired.ok));
  return [
    ...changing.flatMap(({ name, desired: files }) =>
      files?.ok ? files.value.services.map((service) => declaredUserOf(name, service)) : [],
    ),
    ...swarm.services.map(userOf).filter(({ stack }) => !changing.some(({ name }) => name === stack)),
  ].filter(({ mounts, database }) => mounts.length > 0 || database);
});

/** Whether any service mounts the source once every stack is deployed. */
export const willBeMounted = (source: string, situation: LiveSituation): boolean =>
  futureUsers(situation).some(({ sources }) => sources.includes(source));

/** Whether skep deployed the service, and only `deletionPolicy: Retain` keeps it running. */
export const isRetained = ({ labels }: ServiceView, { desired: { spec } }: LiveSituation): boolean =>
  spec.spec.deletionPolicy === 'Retain' &&
  LABEL.deployed in labels &&
  !spec.spec.stacks?.some(({ name }) => name === labels[STACK_LABEL]);

/**
 * Whether the record tracks the service's data by where its tasks run. It does not for disposable data, nor for jobs
 * and global services: see `unplaced-writers.ts` for those.
 */
export const holdsData = ({ isJob, isGlobal, isDiscarded: isDisposable }: DataUser): boolean =>
  !isJob && !isGlobal && !isDisposable;

/** What the node lists under this name. Empty too if its engine did not respond. */
export const itemsOf = ({ machine }: Pick<Node, 'machine'>, source: string) =>
  (machine.localData ?? []).filter(
    ({ kind, name }) => kind !== 'container' && matchesMountName(normalizeSource(name), source),
  );

/** Whether the node lists the source as local data, and not as remote or disposable (`free`). */
export const hasLocally = (node: Pick<Node, 'machine'>, source: string): boolean =>
  itemsOf(node, source).some(({ kind }) => kind !== 'free');

/** Whether the data is on remote storage. Only the engines know that of a plugin's volume and of an external one. */
export function isRemote(
  source: string,
  users: readonly DataUser[],
  { nodes, copies = [] }: { readonly nodes: readonly Pick<Node, 'machine'>[] } & Partial<Pick<LiveSituation, 'copies'>>,
): boolean {
  if (nodes.some((node) => hasLocally(node, source))) return false;
  if (users.some(({ remote }) => remote.includes(source))) return true;
  // Planners see the volume that a move has emptied as free too.
  const wasMoved = copies.some((copy) => copy.source === source && copy.mark === 'emptied');
  return !wasMoved && nodes.some((node) => itemsOf(node, source).length > 0);
}

/** The node with this host name. If several have it, one that is not down is preferred. */
export const nodeNamed = (hostname: string | undefined, { nodes }: LiveSituation): Node | undefined =>
  nodes.find((node) => node.member?.state !== 'down' && hostnameOf(node) === hostname) ??
  nodes.find((node) => hostnameOf(node) === hostname);
