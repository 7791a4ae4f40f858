import { badInput } from '../base/exit.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';
import { printable } from './printable.ts';

export type ServiceBackup = NonNullable<ClusterStatus['backups']>[number];
export type BackupRequest = NonNullable<ClusterStatus['backupRequests']>[number];

/** The services that skep backs up. */
export const backedUpServices = ({ backups = [] }: ClusterStatus): readonly ServiceBackup[] =>
  backups.filter(({ state }) => state !== 'None');

/** Refuses a service that skep does not back up. */
export function findServiceBackup({ metadata, status }: StatusFile, service: string): ServiceBackup {
  const backups = backedUpServices(status);
  const match = backups.find((backup) => backup.service === service);
  if (match) return match;
  const allowed = backups.map((backup) => backup.service).join(', ') || 'none';
  throw badInput(
    withAwaitedStack(`${metadata.name} does not back up a service named ${service} (allowed: ${allowed})`, status),
  );
}

/** A queued or running request that replaces the data of this service, or of one that shares its volumes. */
export const activeRestoreOf = (
  { service, sharedWith = [] }: Pick<ServiceBackup, 'service' | 'sharedWith'>,
  { backupRequests = [] }: ClusterStatus,
): BackupRequest | undefined =>
  backupRequests.find(
    (request) => request.kind !== 'Backup' && isActive(request) && [service, ...sharedWith].includes(request.service),
  );

export const isActive = ({ state }: BackupRequest): boolean => state === 'Queued' || state === 'Running';

/** Names a stack that has no service yet, whose data therefore cannot be restored. Null if there is none. */
export function awaitedStackOf({ stacks = [], services = [] }: ClusterStatus): string | null {
  const isDeployed = (name: string): boolean => services.some(({ stack }) => stack === name);
  const missing = stacks.filter(({ name, state }) => !isDeployed(name) && !['Healthy', 'Removing'].includes(state));
  const stack = missing.find(({ waitsFor }) => waitsFor === undefined) ?? missing[0];
  return stack
    ? printable(`stack ${stack.name} is not deployed yet, because it is ${stack.state}: ${stack.because}`)
    : null;
}

/** Appends to a refusal what a restore may be waiting for. */
export function withAwaitedStack(refusal: string, status: ClusterStatus): string {
  const awaited = awaitedStackOf(status);
  return awaited === null ? refusal : `${refusal}\nA service can be restored once it exists, and ${awaited}`;
}
