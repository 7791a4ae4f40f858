import { splitImage } from '../image-reference.ts';
import { LABEL } from '../swarm/labels.ts';
import type { BackupMethodName } from './snapshot.ts';

/** How a service is backed up. */
export interface BackupMethod {
  readonly way: BackupMethodName;
  /** What happens to the service during the final incremental copy of its files. Dumps are always `live`. */
  readonly mode: 'live' | 'freeze' | 'stop';
}

const POSTGRES: BackupMethod = { way: 'postgres', mode: 'live' };
const MYSQL: BackupMethod = { way: 'mysql', mode: 'live' };

const BY_LABEL = new Map<string, BackupMethod>([
  ['postgres', POSTGRES],
  ['mysql', MYSQL],
  ['files', { way: 'files', mode: 'live' }],
  ['freeze', { way: 'files', mode: 'freeze' }],
  ['stop', { way: 'files', mode: 'stop' }],
]);

/** The official images, by the last part of their names, so that mirrors match too. */
const BY_IMAGE = new Map<string, BackupMethod>([
  ['postgres', POSTGRES],
  ['mysql', MYSQL],
  ['mariadb', MYSQL],
]);

/** The method that the label `skep.backup` names, or else the one for the image. Null: there is none. */
export function declaredMethod(labels: Readonly<Record<string, string>>, image = ''): BackupMethod | null {
  const label = labels[LABEL.backup];
  if (label !== undefined) return BY_LABEL.get(label) ?? null;
  if (labels[LABEL.database] === 'client') return null;
  return BY_IMAGE.get(splitImage(image).name.split('/').at(-1) ?? '') ?? null;
}
