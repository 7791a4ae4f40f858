import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import { goodSnapshots, type Snapshot } from '../../../model/data/snapshot.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { DeclaredStack, DesiredService } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { matchesMountName } from '../drains/local-data.ts';
import type { LiveSituation } from '../situation.ts';
import { pinOf, reachableNode, sharersOf } from './data-nodes.ts';
import { backupMethodOf } from './method.ts';
import { placeStep, serviceNamed } from './transition.ts';

/**
 * Restore before start: a new service whose volume is missing is deployed pinned to no node, unless the repository is
 * known to have no backup of it. The pin on the service is the only state, so nothing is lost with the controller.
 */

/** A listing older than this decides nothing, and a failed one is repeated after it. */
const FRESH_MS = 60_000;
/** How often the offered backup is refreshed while a service waits. */
const REFRESH_MS = 10 * 60_000;

/** One node may lack the restic image or a route to the repository, so a deployment waits until this many have tried. */
const LISTING_ATTEMPTS = 3;

/** What the repository has of one service. */
export type Offer =
  | { readonly kind: 'backup'; readonly snapshot: Snapshot; readonly all: readonly Snapshot[] }
  | { readonly kind: 'none' }
  | { readonly kind: 'error'; readonly problem: string }
  | { readonly kind: 'unknown' };

export function offerFor(service: string, { data, now }: LiveSituation, maxAgeMs = Number.POSITIVE_INFINITY): Offer {
  const last = data?.listing?.last;
  if (!last || now - last.at > maxAgeMs) return { kind: 'unknown' };
  if (!last.result.ok) return { kind: 'error', problem: last.result.problem };
  const all = last.result.value.snapshots.filter((snapshot) => snapshot.service === service);
  const snapshot = goodSnapshots(all).at(-1);
  return snapshot ? { kind: 'backup', snapshot, all } : { kind: 'none' };
}

/**
 * The services of a stack that must be deployed pinned to no node: those that already wait, new ones whose data may be
 * in the repository, and new ones that share a volume with either. Null: the repository has to be listed first.
 */
export function servicesToHoldBack(stack: DeclaredStack, at: LiveSituation): readonly string[] | null {
  const offers = missingData(stack, at).map((service) => ({ service, ...offerFor(service.name, at, FRESH_MS) }));
  const mayRetry = (at.data?.listing?.failures ?? LISTING_ATTEMPTS) < Math.min(LISTING_ATTEMPTS, at.nodes.length);
  if (offers.some(({ kind }) => kind === 'unknown' || (kind === 'error' && mayRetry))) return null;
  const held = offers.filter(({ kind }) => kind !== 'none').map(({ service }) => service);
  const waiting = at.swarm.services.filter(isAwaitingRestore);
  const sources = [...held.flatMap(({ data }) => data?.sources ?? []), ...waiting.flatMap((one) => one.localData)];
  return stack.services
    .filter(({ name, data }) => {
      const live = serviceNamed(name, at.swarm);
      return live ? isAwaitingRestore(live) : data?.sources.some((source) => sources.includes(source));
    })
    .map(({ name }) => name);
}

/** The backed-up services that a deployment would create without their volumes. */
function missingData({ services }: DeclaredStack, at: LiveSituation): readonly DesiredService[] {
  if (at.data === undefined || !at.desired.spec.spec.backups?.restoreBeforeStart) return [];
  return services.filter(({ name, data }) => {
    if (!data?.isBackedUp || serviceNamed(name, at.swarm)) return false;
    const volumes = data.sources.filter((source) => !source.startsWith('/'));
    // Engines do not report what an unused host directory contains.
    return volumes.length === 0 || !volumes.every((volume) => isOnSomeNode(volume, at));
  });
}

const isOnSomeNode = (volume: string, { nodes, record }: LiveSituation): boolean =>
  nodes.some(
    ({ machine, member }) =>
      machine.things?.some(({ kind, name }) => kind !== 'container' && matchesMountName(name, volume)) &&
      // A move leaves an empty volume behind.
      !record.backups?.outdated?.[member?.hostname ?? '']?.includes(volume),
  );

/**
 * Lists the repository when a decision depends on it.
 * @param isDeploymentWaiting a stack waits for the result
 */
export function listingSteps(isDeploymentWaiting: boolean, at: LiveSituation): readonly Step[] {
  const { data, swarm, nodes, now, desired } = at;
  if (!data || data.listing?.isRunning || !desired.spec.spec.backups) return [];
  const waiting = swarm.services.filter((one) => isAwaitingRestore(one) && backupMethodOf(one) !== null);
  const maxAgeMs = waiting.every(({ name }) => offerFor(name, at).kind === 'backup') ? REFRESH_MS : FRESH_MS;
  const last = data.listing?.last;
  const isStale = waiting.length > 0 && (!last || now - last.at > maxAgeMs);
  if (!isDeploymentWaiting && !isStale) return [];
  const reachable = nodes.flatMap(({ member }) => (member && reachableNode(member.hostname, at)) ?? []);
  // One node may be unable to reach the repository, so a failed listing is repeated on the next one.
  const failedOn = last?.result.ok === false ? reachable.findIndex(({ machine }) => machine === last.machine) : -1;
  const on = reachable[(failedOn + 1) % reachable.length];
  const why = 'a service without its volume starts only if the repository has no backup of it';
  return on ? [{ kind: 'list-backups', machine: on.machine, why }] : [];
}

/** Starts the waiting services that have nothing to wait for. */
export function releaseSteps(notes: Readonly<Record<string, ServiceBackupRecord>>, at: LiveSituation): readonly Step[] {
  const mustWait = (service: ServiceView): boolean => {
    if (!isAwaitingRestore(service) || backupMethodOf(service) === null) return false;
    if (notes[service.name]?.halfSwappedOn !== undefined) return true;
    const isEnabled = at.desired.spec.spec.backups?.restoreBeforeStart !== false;
    return isEnabled && offerFor(service.name, at, FRESH_MS).kind !== 'none';
  };
  return at.swarm.services
    .filter((service) => isAwaitingRestore(service) && ![service, ...sharersOf(service, at.swarm)].some(mustWait))
    .map((service) => releaseStep(service, at));
}

/** A service whose shared volume has been restored starts on that node. */
export function releaseStep(service: ServiceView, { swarm }: LiveSituation): Step {
  const restoredOn = sharersOf(service, swarm).flatMap((one) => (isAwaitingRestore(one) ? [] : (pinOf(one) ?? [])));
  const home = pinOf(service) === null && service.mode !== 'global' ? (restoredOn[0] ?? null) : null;
  return placeStep(service, { home }, 'it no longer waits for a restore');
}
