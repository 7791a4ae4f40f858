import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { findServiceBackup } from '../../report/service-backup.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { statusForRequest, submitRequests } from './requests.ts';
import type { WaitFlags } from './wait-flags.ts';

/** Backs up one service now. A requested backup counts as good whatever its size. */
export async function saveService(
  name: string,
  service: string,
  flags: WaitFlags & { readonly yesIKnow?: string },
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { state, because } = findServiceBackup(await statusForRequest(name, flags, paths, context), service);
  if (state === 'AwaitingRestore')
    throw new CliError(
      `${service} has no data to back up: it is waiting for a restore. Run: ${SKEP.restore(name, service)}`,
    );
  if (state === 'Shrank') {
    const steps = [
      `Back up ${service} again, and accept the result as good although the last backup was much smaller than the one before (${because})`,
      'Resume removing old backups according to the retention policy',
    ];
    await confirmSteps({ name, steps, confirmation: flags.yesIKnow }, context);
  }
  return submitRequests(name, [{ kind: 'save', service }], flags, paths, context);
}
