import { SKEP } from '../commands.ts';
import type { NextStep } from '../diagnosis.ts';
import { LABEL } from '../swarm/labels.ts';
import { isDiscarded } from '../swarm/local-data-item.ts';
import type { ServiceView, SwarmView } from '../swarm/swarm-view.ts';
import type { BackupsRecord } from './backups.ts';
import { databaseImageOf } from './database-image.ts';
import type { StorageFacts } from './storage.ts';

/** A database whose files are on an anonymous volume, such as its image's `VOLUME`, which Swarm deletes with the task. */

/**
 * The directory that the service loses with its task. Undefined for a job or client, and if the data may be discarded.
 * @param reported the directory that its last backup found on no named volume, which its mounts do not always reveal
 */
export const volatileDataOf = (
  { volatileDirectory, labels, mode }: StorageFacts,
  reported?: string,
): string | undefined =>
  mode.endsWith('-job') || labels[LABEL.database] === 'client' || isDiscarded(labels)
    ? undefined
    : (volatileDirectory ?? reported);

/** Whether the database has a named volume or bind mount at exactly this directory. */
export const mountsDirectory = ({ database }: ServiceView, directory: string | undefined): boolean =>
  Object.values(database?.targets ?? {}).some((target) => target.replace(/\/+$/, '') === directory);

/** The swarm with each volatile directory that only a service's last backup has revealed, unless it has been mounted since. */
export function withReportedDirectories(swarm: SwarmView, backups: BackupsRecord | undefined): SwarmView {
  if (!Object.values(backups?.services ?? {}).some(({ volatileDirectory }) => volatileDirectory)) return swarm;
  const services = swarm.services.map((service) => {
    const { volatileDirectory } = backups?.services[service.name] ?? {};
    return volatileDirectory && !mountsDirectory(service, volatileDirectory)
      ? { volatileDirectory, ...service }
      : service;
  });
  return { ...swarm, services };
}

/** Why skep must not replace the service's task, with the edit that keeps the data. Null if it has no volatile data. */
export function reasonVolatile(service: StorageFacts & { readonly name: string }, reported?: string): string | null {
  const directory = volatileDataOf(service, reported);
  return directory === undefined
    ? null
    : `a new task of ${service.name} would start with an empty database, because ${directory} is on no named volume. Dump the database while its task still runs, mount a new named volume at exactly that path, and load the dump. If the data is disposable, label the service ${LABEL.data}=discard`;
}

export const POSTGRES_DUMP = `sh -c 'pg_dumpall -U "\${POSTGRES_USER:-postgres}"'`;

export function volatileDataAdvice(
  cluster: string,
  { name, image = '' }: { name: string; image?: string },
  directory: string,
): NextStep {
  const isPostgres = databaseImageOf(image)?.product === 'PostgreSQL';
  const dump = isPostgres ? `${SKEP.exec(cluster, name, POSTGRES_DUMP)} >dump.sql` : undefined;
  const text = `save the database while its task still runs (${dump ?? 'with its own dump tool'}), mount a new named volume at exactly ${directory}, confirm that deployment, and load the dump; if the data is disposable, add ${LABEL.data}: discard to its deploy.labels`;
  return { text, ...(dump && { command: dump }) };
}
