import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { findServiceBackup } from '../../report/service-backup.ts';
import { readStatus } from '../../report/status-files.ts';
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

/** For a command without a service. Dumps come first, so that each restored row has the files that it refers to. */
export async function describeServiceChoice(name: string, paths: Paths): Promise<string> {
  const backups = (await readStatus(paths.status, name))?.status.backups;
  if (!backups) return `To set up backups of services: ${SKEP.firstBackup(name, 'REPOSITORY')}`;
  const services = backups
    .filter(({ way, state }) => way !== undefined && state !== 'AwaitingRestore')
    .sort((a, b) => Number(a.way === 'files') - Number(b.way === 'files') || (a.service < b.service ? -1 : 1));
  if (services.length === 0) return `No service can be backed up now. For the reasons: ${SKEP.status(name)}`;
  const commands = services.map(({ service }) => `  ${SKEP.backUp(name, service)}`);
  return ['To back up every service, run these in this order:', ...commands].join('\n');
}
