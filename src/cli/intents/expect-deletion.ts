import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { SourceFile } from '../../model/status/fleet-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { readFileOfKind, readStatus } from '../../report/status-files.ts';
import { readSpecDirectory, specsNamed, validationErrorsIn } from '../../spec-files/spec-files.ts';

/**
 * Rejects unless the cluster has a deletion to confirm, and then lists what is held instead. A confirmation given in
 * advance would delete the cluster without a prompt if its spec went missing shortly afterwards.
 */
export async function assertDeletionPending(name: string, paths: Paths): Promise<void> {
  const status = (await readStatus(paths.status, name))?.status;
  if (status && (status.deletesAt !== undefined || status.holds.some(({ ask }) => ask === 'confirm'))) return;
  const isOrphaned = status?.phase === 'Orphaned';
  const obstacle = (await remainingSpecOf(name, paths)) ?? (isOrphaned ? 'skep no longer manages the cluster' : null);
  if (obstacle === null) return;
  const held = status ? describeHolds(name, status) : [];
  const list = held.length > 0 ? ['Currently held:', ...held.map((line) => `  ${line}`)] : ['Nothing is held.'];
  throw badInput([`${name} has no deletion to confirm: ${obstacle}. Nothing was confirmed.`, ...list].join('\n'));
}

/** Describes the file that still has the cluster's spec. Null if the spec was removed, even if the controller has not noticed yet. */
export async function remainingSpecOf(name: string, paths: Paths): Promise<string | null> {
  const status = (await readStatus(paths.status, name))?.status;
  // The operator may be in another directory than the controller, where no spec is found for that reason alone.
  const source = await readFileOfKind<SourceFile>(paths.status, '_source.json', 'SourceStatus');
  for (const directory of new Set([paths.specs, source?.directory ?? paths.specs])) {
    const files = await readSpecDirectory(directory);
    const [located] = specsNamed(files, name);
    if (located) return `${located.file.shown} still declares the cluster`;
    const invalid = files.find((file) => file.shown === status?.source?.path && validationErrorsIn(file).length > 0);
    if (invalid) return `${invalid.shown} still exists, with errors`;
  }
  return null;
}

const describeHolds = (name: string, { holds, stacks = [] }: ClusterStatus): readonly string[] => [
  ...holds.map(({ reason, what, release }) => `${reason} (${what}): ${release}`),
  ...stacks
    .filter(({ state }) => state === 'Held')
    .map(({ name: stack, because, change }) => {
      const command = change === undefined || because.includes(change) ? '' : `: ${SKEP.confirm(name, change)}`;
      return `stack ${stack}: ${because}${command}`;
    }),
];
