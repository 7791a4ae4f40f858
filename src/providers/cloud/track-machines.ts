import type { ClusterName, MachineId } from '../../model/ids.ts';
import { classify, type NodeMembership } from './classify-machines.ts';
import { isDeletionSettled, MAX_LISTING_LAG_MS, type MachineClaim, type StoredClaims } from './machine-claim.ts';
import type { MachineListing, PluginMachine } from './program/protocol.ts';
import { ownerFromTag, ownerTag, parseTags } from './tags.ts';

/** Compares the claimed machines with the cloud's listing. Pure. */

export interface TrackingFacts {
  readonly owner: string;
  readonly cluster: ClusterName;
  /** Null if nothing is stored yet. */
  readonly stored: StoredClaims | null;
  readonly listing: MachineListing;
  /** IDs of recently deleted machines, which a stale listing may still include. */
  readonly deleted: ReadonlySet<string>;
  /** IDs of machines that have been listed since this process started. */
  readonly listedBefore: ReadonlySet<string>;
  /** The machines' own responses, by ID. */
  readonly answers: ReadonlyMap<string, NodeMembership>;
  /** Whether a request for the named machine is in progress. */
  readonly hasPendingRequest: (name: string) => boolean;
  /** When an operator last requested a retry, in ms since the epoch. 0 if never. */
  readonly retriedAt: number;
  /** ms since the epoch. */
  readonly now: number;
}

export interface TrackedMachine {
  readonly claim: MachineClaim;
  /** Null if the cloud does not list the machine. */
  readonly listed: PluginMachine | null;
  /** Set if the cloud has another machine with this name, and either may be the node. */
  readonly isAmbiguous?: true;
}

/**
 * The machine to delete. Falls back to the claim's ID, because a listing may lack a created machine. Null if none is
 * known to have been created.
 */
export const deletable = ({ claim: { id, name }, listed }: TrackedMachine): Pick<PluginMachine, 'id' | 'name'> | null =>
  listed ?? (id === undefined ? null : { id, name });

export interface TrackedMachines {
  /** The machines of this cluster, claimed or only listed. */
  readonly machines: readonly TrackedMachine[];
  /** Partially created and duplicate machines, which must be deleted. */
  readonly duplicates: readonly PluginMachine[];
  /**
   * Machines listed under the name of a node that is itself unlisted. They are retained until the node reappears or is
   * confirmed gone.
   */
  readonly impostors: readonly PluginMachine[];
  /** The number of listed machines of this cluster, excluding those that the cloud reported as deleted. */
  readonly listedCount: number;
  /** Machines that were reported as deleted but are still listed: the listing is stale, or the deletion failed. */
  readonly undeleted: readonly PluginMachine[];
  /** Other owners that have machines in a cluster with this name. */
  readonly others: readonly string[];
  /** Why the listing cannot be trusted. Null if it can. */
  readonly doubt: string | null;
  /** Whether the listing has none of the previously seen machines. */
  readonly isEmpty: boolean;
}

export function trackMachines(facts: TrackingFacts): TrackedMachines {
  const { owner, cluster, stored, listing, deleted, answers, hasPendingRequest } = facts;
  const ofCluster = listing.machines.filter((machine) => parseTags(machine).cluster === cluster);
  const isOwned = (machine: PluginMachine): boolean => parseTags(machine).owner === ownerTag(owner);
  const owned = ofCluster.filter(isOwned);
  const foreign = ofCluster.filter((machine) => !isOwned(machine));
  const remaining = owned.filter(({ id, state }) => state !== 'deleting' && !deleted.has(id));
  const claims = stored?.claims ?? [];
  const claimOf = new Map<string, MachineClaim>(claims.map((claim) => [claim.name, claim]));

  const classified = new Map(
    [...new Set(remaining.map(({ name }) => name))].map((name) => {
      const ofName = remaining.filter((machine) => machine.name === name);
      return [name, classify(claimOf.get(name), ofName, answers)] as const;
    }),
  );
  const tracked = (claim: MachineClaim): TrackedMachine => {
    const { machine = null, isAmbiguous = false } = classified.get(claim.name) ?? {};
    return { claim, listed: machine, ...(isAmbiguous && { isAmbiguous }) };
  };
  const claimed = claims.map(tracked).filter(({ claim, listed }) => listed !== null || !claim.isGoing);
  const unclaimed = [...classified].flatMap(([name, { machine }]) =>
    machine === null || claimOf.has(name) ? [] : tracked(claimFrom(machine)),
  );
  return {
    machines: [...claimed, ...unclaimed],
    // A machine that is still being created looks like a failed one.
    duplicates: [...classified].flatMap(([name, { duplicates }]) => (hasPendingRequest(name) ? [] : duplicates)),
    impostors: [...classified.values()].flatMap(({ impostors }) => impostors),
    listedCount: owned.filter(({ id }) => !deleted.has(id)).length,
    undeleted: owned.filter(({ id, state }) => deleted.has(id) && state !== 'deleting'),
    others: [...new Set(foreign.map((machine) => ownerFromTag(parseTags(machine).owner)))],
    doubt: reasonToDistrust(facts, claimed),
    isEmpty: isEmpty(facts, claimed),
  };
}

/** Builds a claim from a machine's tags, if its claim was lost or the cloud created it very late. */
function claimFrom(listed: PluginMachine): MachineClaim {
  const { pool, zone, hash } = parseTags(listed);
  const at = listed.createdAt === null ? 0 : Date.parse(listed.createdAt);
  const claim = { name: listed.name as MachineId, pool, zone, hash, at, isFound: true } as const;
  return { ...claim, ...listedFieldsOf(claim, listed) };
}

/** The listed fields that are persisted, in case a later listing lacks the machine. */
export const listedFieldsOf = (claim: MachineClaim, { id, zone }: PluginMachine) =>
  ({ id, zone: zone ?? claim.zone, isListed: true }) as const;

/** Whether the listing is from a different account than the last one that had the cluster's machines. */
export const isDifferentAccount = (stored: StoredClaims | null, { account }: MachineListing): boolean =>
  stored !== null && stored.account !== null && account !== null && stored.account !== account;

/**
 * Only a machine that was once listed or reachable counts as missing, because a cloud may accept a create request and
 * then fail.
 */
function isEmpty({ now, listedBefore }: TrackingFacts, claimed: readonly TrackedMachine[]): boolean {
  const previouslySeen = claimed.filter(
    ({ claim: { id, isListed, hostKey, isGoing, isMissing, at } }) =>
      id !== undefined &&
      (isListed || listedBefore.has(id) || hostKey !== undefined) &&
      !(isGoing || isMissing || now - at < MAX_LISTING_LAG_MS),
  );
  return previouslySeen.length > 0 && previouslySeen.every(({ listed }) => listed === null);
}

/**
 * Why the listing cannot be trusted, or null. Different credentials or a cloud fault may change the listing without any
 * machine being gone. If it includes a claimed machine ID, it is the same account under a new name.
 */
function reasonToDistrust(facts: TrackingFacts, claimed: readonly TrackedMachine[]): string | null {
  const { stored, listing, retriedAt } = facts;
  const isSame = claimed.some(({ claim, listed }) => listed !== null && listed.id === claim.id);
  const isConfirmed = stored?.emptySince !== undefined && retriedAt > stored.emptySince;
  if (isConfirmed || isSame) return null;
  if (isDifferentAccount(stored, listing))
    return `the machines are in account ${stored?.account}, but the credentials are for ${listing.account}`;
  return isEmpty(facts, claimed) ? 'the cloud no longer lists any of its machines' : null;
}

interface ClaimObservation {
  readonly tracked: TrackedMachines;
  readonly account: string | null;
  readonly isGone: (machine: TrackedMachine) => boolean;
  /** Whether a machine that was marked for deletion has survived. */
  readonly isStaying: (machine: TrackedMachine) => boolean;
}

/**
 * Updates the claims from an observation: adds the listed fields, and drops the machines that are gone. Claims added
 * since the observation are unchanged.
 */
export function updatedClaims(
  stored: StoredClaims | null,
  { tracked, account, isGone, isStaying }: ClaimObservation,
  now: number,
): StoredClaims {
  const { claims = [], account: last = null, emptySince } = stored ?? {};
  if (tracked.doubt !== null) return { account: last, claims, emptySince: emptySince ?? now };
  const machines = new Map(tracked.machines.map((machine) => [machine.claim.name, machine]));
  const retained = claims.flatMap((claim): readonly MachineClaim[] => {
    const machine = machines.get(claim.name);
    if (machine ? isGone(machine) : isDeletionSettled(claim, now)) return [];
    if (!machine?.listed || machine.isAmbiguous) return [claim];
    const { isGoing, isMissing: _, ...rest } = claim;
    return [{ ...rest, ...(isGoing && !isStaying(machine) && { isGoing }), ...listedFieldsOf(claim, machine.listed) }];
  });
  const names = new Set(claims.map(({ name }) => name));
  const found = tracked.machines.filter(
    ({ claim, listed, isAmbiguous }) => listed && !isAmbiguous && !names.has(claim.name),
  );
  return {
    account: account ?? last,
    claims: [...retained, ...found.map(({ claim }) => claim)],
    // An operator confirmed the empty listing, and need not confirm it again for the machines that still respond.
    ...(tracked.isEmpty && emptySince !== undefined && { emptySince }),
  };
}
