import { SKEP } from '../../model/commands.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { activeRestoreOf } from '../../report/service-backup.ts';
import { nameList } from '../../report/words.ts';

/** Describes the services that wait for a restore that nobody has requested, and what to run. Null if there are none. */
export function unrequestedRestores({ metadata: { name }, status }: StatusFile): string | null {
  const blocked = (status.backups ?? []).filter(
    (backup) => backup.state === 'AwaitingRestore' && !activeRestoreOf(backup, status),
  );
  const [first] = blocked;
  if (!first) return null;
  const summary = `${nameList(blocked.map(({ service }) => service))} ${blocked.length === 1 ? 'is' : 'are'} waiting for a restore`;
  const startEmptyHint = `To start a service without its data, run: ${SKEP.startEmpty(name, first.service)}`;
  return blocked.some(({ snapshot }) => snapshot)
    ? `${summary}. To restore, run: ${SKEP.restore(name)}. ${startEmptyHint}`
    : `${summary}, but skep has no backup to offer: ${first.because}. ${startEmptyHint}`;
}
