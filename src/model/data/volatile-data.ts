import { SKEP } from '../commands.ts';
import type { NextStep } from '../diagnosis.ts';
import { LABEL } from '../swarm/labels.ts';
import { isDiscarded } from '../swarm/local-data-item.ts';
import { databaseImageOf } from './database-image.ts';
import type { StorageFacts } from './storage.ts';

/** A database whose files are on an anonymous volume, such as its image's `VOLUME`, which Swarm deletes with the task. */

/** The directory that the service loses with its task. Undefined for a job or client, and if the data may be discarded. */
export const volatileDataOf = ({ volatileDirectory, labels, mode }: StorageFacts): string | undefined =>
  mode.endsWith('-job') || labels[LABEL.database] === 'client' || isDiscarded(labels) ? undefined : volatileDirectory;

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
