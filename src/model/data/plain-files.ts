import { LABEL } from '../swarm/labels.ts';
import { databaseImageOf, isOtherDatabaseImage } from './database-image.ts';
import type { StorageFacts } from './storage.ts';

/** Tells a database from a service with files that two versions may share, such as uploads. */

type Service = Pick<StorageFacts, 'labels' | 'database'> & { readonly image?: string | undefined };

/** The backup methods that an operator chooses for files which must not change while they are read. */
const DATABASE_BACKUPS: readonly (string | undefined)[] = ['freeze', 'stop', 'postgres', 'mysql'];

/** By its image, mounts or backup method. It need not have a volume. */
export const isDatabase = ({ image = '', labels, database }: Service): boolean =>
  database !== undefined ||
  databaseImageOf(image) !== null ||
  isOtherDatabaseImage(image) ||
  DATABASE_BACKUPS.includes(labels[LABEL.backup]);

/** skep cannot see what a volume contains, so every suggestion of the label includes its danger. */
export const PLAIN_FILES_ADVICE = `if two versions may share those files, add ${LABEL.plainFiles}: "true" under deploy.labels, which is unsafe for SQLite and other embedded databases`;
