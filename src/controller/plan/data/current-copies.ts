import { backsUp, contentsWrittenBy, isServerOn, userOf } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { type Copy, copiesOfSources, isBind, isCurrent, isGuarded, isTemplate } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { diskOf } from '../backups/disk-identity.ts';
import type { LiveSituation } from '../situation.ts';
import { followDisks, hasSettled, isGoneFrom } from './follow.ts';
import {
  discardsData,
  futureUsers,
  hasLocally,
  holdsData,
  isRemote,
  liveServicesBySource,
  nodeNamed,
  oncePerSituation,
} from './users.ts';

/** The recorded copies, brought up to date with what the swarm shows now. It takes no events, which a crash could lose. */
export const currentCopies = oncePerSituation((situation): readonly Copy[] => {
  const live = liveServicesBySource(situation);
  const discarded = situation.swarm.services.flatMap(({ discardedData = [] }) => discardedData);
  return [...new Set([...situation.copies.map(({ source }) => source), ...live.keys()])].flatMap((source) => {
    const services = live.get(source) ?? [];
    const users = services.map(userOf);
    const isDisposable = discarded.includes(source) || (users.length > 0 && users.every((user) => user.isDiscarded));
    if (isDisposable || isTemplate(source)) return [];
    const holders = services.filter((service) => holdsData(userOf(service)));
    const recorded = copiesOfSources(situation.copies, [source]);
    const isShared = isRemote(source, users, situation) || (recorded.length > 0 && recorded.every(({ disk }) => !disk));
    const copies = isShared
      ? sharedCopy(source, recorded, holders, situation)
      : followDisks(source, recorded, holders, situation);
    return copies.flatMap((copy) => {
      const isInUse = isCurrent(copy) && holders.some(({ name }) => copy.users.includes(name));
      const next = isInUse ? withFacts(copy, services, situation) : unused(copy, situation);
      // Such a source has no disk that skep could keep a service on.
      return next && (isGuarded(next) || (next.disk && !isBind(source))) ? [next] : [];
    });
  });
});

function sharedCopy(
  source: string,
  recorded: readonly Copy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
) {
  const { disk: _, mark, ...copy }: Copy = recorded[0] ?? { source, users: [] };
  const names = holders.flatMap((service) =>
    recorded.length > 0 || nodesRunning(service, situation.swarm).length > 0 ? service.name : [],
  );
  if (names.length > 0) return [{ ...copy, users: [...new Set([...copy.users, ...names])] }];
  return recorded.length > 0 && mark === undefined ? [copy] : [];
}

/** Null if the copy is gone. */
function unused({ backup, ...copy }: Copy, situation: LiveSituation): Copy | null {
  const node = nodeNamed(copy.disk?.node, situation);
  if (copy.disk && (!node || discardsData(node) || isGoneFrom(node, copy))) return null;
  if (isCurrent(copy))
    return {
      ...copy,
      ...(backup && situation.desired.spec.spec.backups && { backup }),
      releasedAt: copy.releasedAt ?? situation.now,
    };
  const { source, disk, users, mark, database, image } = copy;
  return { source, users, ...(disk && { disk }), ...(mark && { mark }), ...(database && image && { database, image }) };
}

/**
 * The copy with what its live users say about it.
 * @param services all live services that mount the source
 */
export function withFacts(copy: Copy, services: readonly ServiceView[], situation: LiveSituation): Copy {
  const { source, users: names, isPinned: wasPinned, backup: lastBackup, releasedAt: _, ...rest } = copy;
  const { stack: lastStack, image: lastImage, database: lastDatabase, ...others } = rest;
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
  const isNoServerNow = future.some((user) => user.name === lastWriter && !isServerOn(user, source));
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
    ...others,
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
