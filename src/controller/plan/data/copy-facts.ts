import { backsUp, contentsWrittenBy, type DataUser, isServerOn, userOf } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { type Copy, copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { diskOf } from '../backups/disk-identity.ts';
import type { LiveSituation } from '../situation.ts';
import { hasSettled } from './follow.ts';
import { futureUsers, hasLocally, holdsData, isRemote, isRetained, nodeNamed } from './users.ts';

/** What the live services say about a copy that is in use: who writes it, what it contains, and how it is protected. */

/** How the copy's users mount it. */
function mountFactsOf(copy: Copy, services: readonly ServiceView[], situation: LiveSituation): Partial<Copy> {
  const { source } = copy;
  const all = services.map(userOf);
  const own = all.filter(({ name }) => copy.users.includes(name));
  const placedWriters = all.filter((user) => holdsData(user) && user.writes.includes(source));
  // A job or a global service writes the copy of its readers.
  const writers = (placedWriters.length > 0 ? own : all).filter(({ writes }) => writes.includes(source));
  const isLabelled = (user: DataUser): boolean => {
    const declared = futureUsers(situation).find(({ name, sources }) => name === user.name && sources.includes(source));
    // Only files tell who set the label. A service whose stack is retained or unreadable has none.
    return (
      user.hasHome && (declared && declared !== user ? declared.hasHome && !declared.isHomeImplied : !copy.isScratch)
    );
  };
  const isScratch =
    writers.length > 0
      ? writers.every(({ kinds }) => kinds[source] === 'scratch') &&
        !all.some((user) => isLabelled(user) || backsUp(user, source))
      : copy.isScratch;
  const reported = own.filter(({ devices }) => devices !== null);
  const [device] = reported.length > 0 ? reported.flatMap(({ devices }) => devices?.[source] ?? []) : [copy.device];
  const isOtherDatabase =
    writers.length > 0
      ? writers.some((user) => user.otherDatabase && user.kinds[source] === 'exclusive')
      : copy.isOtherDatabase;
  const isUnplaced = writers.length > 0 ? placedWriters.length === 0 : copy.isUnplaced;
  const opensData = (user: DataUser): boolean =>
    writers.includes(user) && !(copy.database && user.database && !isServerOn(user, source));
  const isWanted = () => futureUsers(situation).some(({ sources }) => sources.includes(source));
  // A job runs where the data is, and not where only a reader has a copy.
  const isWrittenElsewhere =
    writers.every(({ isJob }) => isJob) &&
    copiesOfSources(situation.copies, [source]).some(
      (other) => isCurrent(other) && !other.isUnwritten && other.disk?.node !== copy.disk?.node,
    );
  const { isUnwritten, wasAsked, replacedBy } = copy;
  return {
    ...(isUnplaced && { isUnplaced }),
    ...{ ...(device && { device }), ...(isScratch && { isScratch }), ...(isOtherDatabase && { isOtherDatabase }) },
    ...(isUnwritten && (writers.length === 0 || isWrittenElsewhere) && { isUnwritten }),
    ...(wasAsked &&
      (!isWanted() || services.every((one) => !opensData(userOf(one)) || isRetained(one, situation))) && { wasAsked }),
    ...(replacedBy && (copy.isGivenUp || !isWanted()) && { replacedBy }),
  };
}

/**
 * The copy with what its live users say about it.
 * @param services all live services that mount the source
 */
export function withFacts(copy: Copy, services: readonly ServiceView[], situation: LiveSituation): Copy {
  const { source, users: names, isPinned: wasPinned, backup: lastBackup, disk, mark, allowed, isGivenUp } = copy;
  const { stack: lastStack, image: lastImage, database: lastDatabase } = copy;
  const own = services.filter(({ name }) => names.includes(name));
  const future = futureUsers(situation).filter(({ sources }) => sources.includes(source));
  const hasBackups = situation.desired.spec.spec.backups !== undefined;
  const backer = services.map(userOf).find((user) => hasBackups && backsUp(user, source));
  const awaitsBacker = hasBackups && !backer && lastBackup && future.some((user) => backsUp(user, source));
  const backup = backer?.backup !== 'none' && (backer?.backup ?? (awaitsBacker && lastBackup));
  const hasPin = own.some((service) => pinOf(service) !== null) && !isRemote(source, own.map(userOf), situation);
  const isPinned = copy.mark === 'lost' || own.some(isAwaitingRestore) ? wasPinned : hasPin;

  const server = own.find((service) => isServerOn(userOf(service), source));
  const [lastWriter = ''] = names;
  const isNoServerNow = future.some(
    (user) => user.name === lastWriter && !isServerOn(user, source) && user.database?.location !== null,
  );
  // The data of a removed server is still a database, and its successor inherits its backups.
  const isOrphaned =
    !server && (lastDatabase ? !isNoServerNow || !own.some(({ name }) => name === lastWriter) : awaitsBacker);
  const rank = (service: ServiceView): number =>
    [service === server, userOf(service) === backer, userOf(service).writes.includes(source), true].indexOf(true);
  const sorted = [...own].sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)).map(userOf);
  const written = isOrphaned
    ? { stack: lastStack, image: lastImage, database: lastDatabase }
    : {
        stack: sorted[0]?.stack,
        ...(server ? writtenBy(server, copy, situation) : { image: nameAndTagOf(sorted[0]?.image ?? '').name }),
      };
  const { stack, image, database } = { database: undefined, ...written };
  const node = nodeNamed(copy.disk?.node, situation);
  const isIdentified = node && !copy.disk?.nodeId && !copy.mark && hasLocally(node, source);
  return {
    ...{ ...(disk && { disk }), ...(mark && { mark }), ...(allowed && { allowed }), ...(isGivenUp && { isGivenUp }) },
    ...mountFactsOf(copy, services, situation),
    source,
    users: [...new Set([...(isOrphaned ? [lastWriter] : []), ...sorted.map(({ name }) => name)])],
    ...(isIdentified && { disk: diskOf(node) }),
    ...(isPinned && { isPinned }),
    ...(backup && { backup }),
    ...(database && { database }),
    ...(stack && { stack }),
    ...(image && { image }),
  };
}

/** The recorded contents change only once a task of the new version has run on the data. A request alone changes nothing. */
function writtenBy(server: ServiceView, copy: Copy, situation: LiveSituation): Pick<Copy, 'image' | 'database'> {
  const { swarm, record, stacks } = situation;
  const user = userOf(server);
  const running = nodesRunning(server, swarm);
  const { operation } = record.backups ?? {};
  const isRestored = operation?.kind === 'restore' && operation.service === server.name;
  const hasRun =
    hasSettled(server, situation) &&
    !server.runningImages &&
    (copy.disk ? running.includes(copy.disk.node) : running.length > 0);
  if (copy.database && !hasRun && !isRestored)
    return { database: copy.database, ...(copy.image && { image: copy.image }) };
  const { desired, pulled } = stacks.find(({ name }) => name === user.stack) ?? {};
  const declared = desired?.ok && desired.value.hash === pulled?.hash ? desired.value.services : [];
  const isDeployed = declared.some(({ name, hash }) => name === server.name && hash === server.labels[LABEL.deployed]);
  const env = pulled?.env[server.name]?.[isDeployed ? 'pulled' : 'current'];
  const contents = contentsWrittenBy(user, declared.length > 0 && !isRestored ? env : undefined);
  if (!contents) return {};
  // skep reverts a data directory that was changed by hand.
  const { path } = copy.database ?? {};
  const isDrift = futureUsers(situation).some(
    ({ name, database }) => name === server.name && database?.location?.path === path,
  );
  const known = copy.image === user.image && !isRestored && copy.database;
  return {
    image: user.image,
    database: { ...known, ...contents, ...(isDrift && !isRestored && path !== undefined && { path }) },
  };
}
