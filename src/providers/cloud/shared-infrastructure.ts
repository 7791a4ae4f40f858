import { SKEP } from '../../model/commands.ts';
import { clearedBy, commandStep, losingData } from '../../model/diagnosis.ts';
import type { MachineId } from '../../model/ids.ts';
import type { SharedInfrastructure } from '../../model/observed.ts';
import type { ClusterRef } from '../refs.ts';
import { isDeletionSettled } from './machine-claim.ts';
import { isDifferentAccount, listedFieldsOf, type TrackedMachine } from './track-machines.ts';
import type { ClusterMachines } from './tracker.ts';

interface MachineChecks {
  readonly isGone: (tracked: TrackedMachine) => boolean;
  readonly isStaying: (tracked: TrackedMachine) => boolean;
  readonly hasPendingRequest: (name: MachineId) => boolean;
  /** ms since the epoch. */
  readonly now: number;
}

/**
 * Reports the differences between the cloud's listing and the stored claims, which require an update or a deletion.
 * Pure.
 */
export function sharedInfrastructureOf(
  { cluster }: ClusterRef,
  { stored, tracked, listing }: ClusterMachines,
  { isGone, isStaying, hasPendingRequest, now }: MachineChecks,
): SharedInfrastructure {
  const { doubt, isEmpty, machines, duplicates, listedCount, undeleted } = tracked;
  const differences = [
    ...duplicates.map(({ name, state }) =>
      state === 'failed' ? `${name} is only partly created` : `${name} exists twice`,
    ),
    ...machines.flatMap((machine) => {
      const { claim, listed, isAmbiguous } = machine;
      if (isGone(machine)) return [`${claim.name} no longer exists`];
      if (isStaying(machine)) return [`${claim.name} was not deleted`];
      if (isAmbiguous || listed === null) return [];
      const storedClaim = (stored?.claims ?? []).find(({ id }) => id === listed.id);
      const isRecorded = storedClaim !== undefined && storedClaim.zone === listedFieldsOf(storedClaim, listed).zone;
      return isRecorded ? [] : [`${claim.name} was created, but is not in the cluster record yet`];
    }),
    ...(stored?.claims ?? [])
      .filter(
        (storedClaim) =>
          isDeletionSettled(storedClaim, now) &&
          !hasPendingRequest(storedClaim.name) &&
          machines.every(({ claim }) => claim.name !== storedClaim.name),
      )
      .map(({ name }) => `${name} is deleted`),
    ...accountDifference({ stored, tracked, listing }),
    ...(doubt !== null && stored?.emptySince === undefined ? [doubt] : []),
    ...(doubt === null && !isEmpty && stored?.emptySince !== undefined ? ['the cloud lists its machines again'] : []),
  ];
  const remediation = isDifferentAccount(stored, listing)
    ? `give the plugin credentials for account ${stored?.account}`
    : 'correct the credentials of the cloud plugin';
  const advice = clearedBy(
    remediation,
    losingData(commandStep('or if all of its machines were deleted: ', SKEP.retry(cluster, 'deleted-machines'))),
  );
  return {
    state: stored === null ? 'absent' : differences.length > 0 ? 'partial' : 'ready',
    differences,
    forwardTo: null,
    leftovers: listedCount + undeleted.length + (stored === null ? 0 : 1),
    images: {},
    ...(doubt !== null && { growable: [] }),
    ...(doubt !== null && stored?.emptySince !== undefined && { stuck: { why: doubt, ...advice } }),
  };
}

function accountDifference({ stored, tracked, listing }: Pick<ClusterMachines, 'stored' | 'tracked' | 'listing'>) {
  if (stored === null || listing.account === null || tracked.doubt !== null) return [];
  if (stored.account === null) return ['the account is not recorded yet'];
  return stored.account === listing.account ? [] : [`the account changed to ${listing.account}`];
}
