import { badInput } from '../base/exit.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';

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
  throw badInput(`${metadata.name} does not back up a service named ${service} (allowed: ${allowed})`);
}

/** A queued or running request that replaces the data of this service, or of one that shares its volumes. */
export const activeRestoreOf = (
  { service, sharedWith = [] }: ServiceBackup,
  { backupRequests = [] }: ClusterStatus,
): BackupRequest | undefined =>
  backupRequests.find(
    (request) => request.kind !== 'Backup' && isActive(request) && [service, ...sharedWith].includes(request.service),
  );

export const isActive = ({ state }: BackupRequest): boolean => state === 'Queued' || state === 'Running';
