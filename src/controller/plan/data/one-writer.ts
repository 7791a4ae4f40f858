import { type DataUser, isServerOn, userOf } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { describeCopy, isTemplate } from '../../../model/data/volumes.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { hostnameOf } from '../backups/disk-identity.ts';
import { isStoppedBySkep } from '../backups/missing-data.ts';
import type { Node } from '../nodes.ts';
import { type Change, type Finding, liveServiceOf, liveUserOf } from './change.ts';
import { canShareNode } from './groups.ts';
import { composeKeyOf } from './replaced-data.ts';
import { holdsData, isRemote, itemsOf, liveServicesBySource } from './users.ts';

/** One server writes a directory at a time. PostgreSQL's own lock does not work across containers. */

/** The servers and replicas that a deployment would add to a data directory. */
export function secondServers(change: Change): readonly Finding[] {
  return change.declared.flatMap((next): readonly Finding[] => {
    const { source, path } = next.database?.location ?? {};
    if (source === undefined || next.replicas === 0 || isTemplate(source)) return [];
    const live = liveUserOf(next, change);
    const isShared = isRemote(source, [next], change.situation);
    const copy = change.known.find((candidate) => candidate.source === source);
    const data = copy ? describeCopy(copy) : source;
    const hasSeveral = ({ replicas, isGlobal, isOnePerNode }: DataUser): boolean =>
      isShared ? isGlobal || replicas > 1 : replicas > 1 && !isOnePerNode;
    const isRunning = live !== undefined && isServerOn(live, source) && live.replicas > 0;
    if (hasSeveral(next) && !next.isDiscarded && !(isRunning && hasSeveral(live) && live.replicas >= next.replicas))
      return [
        {
          subject: `replicas ${next.name}`,
          problem: `its files would run several replicas of ${next.name} on one data directory in ${data}, which corrupts it`,
          advice: `set deploy.replicas to 1${isShared ? '' : ', or deploy.placement.max_replicas_per_node to 1 for separate data on each node'}`,
          isFinal: true,
        },
      ];
    const other = change.future.find(
      (user) =>
        user.name !== next.name &&
        user.replicas > 0 &&
        !(user.isDiscarded && next.isDiscarded) &&
        isServerOn(user, source) &&
        overlaps(user.database?.location?.path, path) &&
        (isShared || canShareNode([user, next], change.situation)),
    );
    if (!other || isRunning) return [];
    return [
      {
        subject: `servers ${[next.name, other.name].sort()}`,
        problem: `its files would run ${next.name} on the data directory of ${other.name} in ${data}, and two servers corrupt it`,
        advice: `give ${next.name} its own volume, remove ${other.name}, or add ${LABEL.database}: client to the deploy.labels of the one that is no server`,
        isFinal: true,
      },
    ];
  });
}

/** Whether two data directories on one volume are the same, or one contains the other. An unknown one may be any. */
const overlaps = (a = '', b = ''): boolean =>
  a === '' || b === '' || `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

/**
 * A service that has moved to another stack with its volume returns to the old one, by a rollback or by half a revert.
 * skep does not know whether this software tolerates a second writer.
 */
export function duplicateWriters(change: Change): readonly Finding[] {
  const isWriter = (user: DataUser): boolean => holdsData(user) && user.replicas > 0;
  return change.declared.flatMap((next) => {
    if (!isWriter(next) || next.database?.location || liveUserOf(next, change)) return [];
    return change.known.flatMap((copy): readonly Finding[] => {
      const other = change.future.find(
        (user) =>
          user.stack !== next.stack &&
          isWriter(user) &&
          [next, user].every(({ writes }) => writes.includes(copy.source)) &&
          copy.users.includes(user.name) &&
          nameAndTagOf(user.image).name === nameAndTagOf(next.image).name &&
          (change.observed.rollback || composeKeyOf(user.name, user.stack) === composeKeyOf(next.name, next.stack)),
      );
      if (!other || !canShareNode([other, next], change.situation)) return [];
      return [
        {
          subject: `duplicate ${next.name} ${other.name} ${copy.source}`,
          problem: `its files would start ${next.name} next to ${other.name}, which has the same image and writes ${describeCopy(copy)}`,
          advice: `if only one may write it, remove ${other.name} from stack ${other.stack} first`,
        },
      ];
    });
  });
}

/** What must happen before services can take over the sources of others. */
export interface HandOver {
  /** The stack's services to remove now. */
  readonly stopFirst: readonly string[];
  /** What skep waits for, or null. Nothing is removed meanwhile. */
  readonly wait: string | null;
  /** Set if the wait ends only when another stack has changed, or a node responds. */
  readonly waitsFor?: 'Stacks' | 'Cluster';
}

/** Such a volume name differs for each service. */
const PER_SERVICE_TEMPLATE = /\{\{.*\.(Service\.|Task\.(ID|Name))/;
/** An older agent does not report containers. This is six times Docker's default time to stop one. */
const UNREPORTED_STOP_MS = 60_000;
/** For this long after its service was removed, a container on a silent node may still write to a network volume. */
const RECENT_MS = 10 * 60_000;

/**
 * The swarm forgets a task before its container exits, so the nodes decide when a source is free.
 * @param wave the services that are about to be submitted
 * @param nodesOf the host names of the nodes that a service is pinned to. Empty if it may start anywhere.
 */
export function handOverOf(
  change: Change,
  wave: readonly string[],
  nodesOf: (name: string) => readonly string[],
): HandOver {
  const { situation, declared, observed } = change;
  const stopFirst = new Set<string>();
  const [blockers, silences, exits]: [string[], string[], string[]] = [[], [], []];
  for (const next of declared) {
    if (!wave.includes(next.name) || next.isJob || next.replicas === 0 || (next.isGlobal && !next.database)) continue;
    const live = liveUserOf(next, change);
    for (const source of next.writes) {
      const isWriting = live !== undefined && live.replicas > 0 && live.writes.includes(source);
      if (isWriting || PER_SERVICE_TEMPLATE.test(source) || (next.isDiscarded && !isServerOn(next, source))) continue;
      const services = liveServicesBySource(situation).get(source) ?? [];
      const writers = services.map(userOf).filter((user) => user.writes.includes(source));
      const predecessors = services.filter((service) => isPredecessor(service, next, source, change)).map(userOf);
      for (const { name, stack } of predecessors) {
        if (stack === observed.name) stopFirst.add(name);
        else
          blockers.push(
            `${next.name} takes over ${source} once ${name} of stack ${stack} has stopped using it; if that stack waits for this one, remove that service by hand`,
          );
      }
      const isShared = isRemote(source, [next], situation);
      const targets = isShared ? [] : nodesOf(next.name);
      const nodes = situation.nodes.filter((node) => targets.length === 0 || targets.includes(hostnameOf(node)));
      const released = change.known.filter((copy) => copy.source === source && copy.releasedAt !== undefined);
      const idleMs = situation.now - Math.max(...released.map(({ releasedAt = 0 }) => releasedAt));
      const mayBeInUse = predecessors.length > 0 || (isShared ? idleMs < RECENT_MS : released.length > 0);
      const isSilent = ({ machine, member }: Node): boolean =>
        (machine.engine === null || machine.things === null) &&
        (isShared ? member?.state === 'ready' : targets.length > 0);
      const silent = nodes.find((node) => mayBeInUse && isSilent(node));
      if (silent) silences.push(`${hostnameOf(silent)} has not reported whether a container still writes ${source}`);
      const isStaying = (name: string) => writers.some((user) => user.name === name && user.replicas > 0);
      for (const node of nodes) {
        const items = itemsOf(node, source);
        const [stopping] = items
          .flatMap((item) => item.writers ?? [])
          .filter((name) => !isStaying(name) && !isJobNamed(name, change));
        const isUnreported = items.some((item) => !item.writers) && idleMs >= 0 && idleMs < UNREPORTED_STOP_MS;
        if (stopping !== undefined || isUnreported)
          exits.push(
            `waiting for the container of ${stopping ?? released[0]?.users[0]} on ${hostnameOf(node)} to exit, because ${next.name} takes over ${source}`,
          );
      }
    }
  }
  const waitsFor = blockers.length > 0 ? 'Stacks' : silences.length > 0 && 'Cluster';
  const wait = blockers[0] ?? silences[0] ?? (stopFirst.size > 0 ? null : (exits[0] ?? null));
  return { stopFirst: wait === null ? [...stopFirst] : [], wait, ...(waitsFor && { waitsFor }) };
}

/** Whether a live service must be gone before `next` may write the source. */
function isPredecessor(service: ServiceView, next: DataUser, source: string, change: Change): boolean {
  const user = userOf(service);
  if (user.name === next.name || user.isJob || !user.writes.includes(source)) return false;
  const successor = change.future.find(({ name }) => name === user.name);
  if (!isServerOn(user, source))
    return !user.isDiscarded && !next.isDiscarded && !user.isGlobal && !successor && !isDeclared(user, change);
  if (user.isDiscarded && (next.isDiscarded || !isServerOn(next, source))) return false;
  if (!successor || !isServerOn(successor, source)) return true;
  // skep starts a service again after a backup, restore or move, whatever its new files say.
  return successor.replicas === 0 && (user.replicas > 0 || isStoppedBySkep(service, change.situation));
}

/** `future` omits the services without data. */
const isDeclared = ({ name }: DataUser, { situation, observed, desired }: Change): boolean =>
  desired.services.some((service) => service.name === name) ||
  situation.stacks.some(
    (stack) =>
      stack !== observed && stack.desired?.ok && stack.desired.value.services.some((service) => service.name === name),
  );

const isJobNamed = (name: string, change: Change): boolean =>
  liveServiceOf({ name }, change)?.mode.endsWith('-job') === true;
