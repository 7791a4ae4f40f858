import { CliError } from '../../base/exit.ts';
import type { DoubtfulLoss } from '../../controller/plan/recovery/other-managers.ts';
import { printable } from '../../report/printable.ts';
import type { DialogDeps } from '../dialog.ts';

/**
 * Asks for extra confirmation of each server that is declared lost although its address responds. The server may have
 * been reinstalled, or the address reassigned; but if it is the same server, the result is a split brain. Rejects
 * unless the operator types each name. `confirmation` (`--yes-i-know`) skips the prompts.
 */
export async function confirmLost(
  doubtfulLosses: readonly DoubtfulLoss[],
  confirmation: string | undefined,
  context: DialogDeps,
): Promise<void> {
  for (const { machine, reason } of doubtfulLosses) {
    context.printStderr(printable(`${reason}. A server is therefore still running at that address.`));
    if (confirmation !== undefined) continue;
    const answer = await context.confirm(
      `Declare ${machine} lost only if it was reinstalled, or if its address now belongs to another server. To confirm, type its name`,
      machine,
    );
    if (answer !== 'confirmed')
      throw new CliError(`You did not type ${machine}, so skep did not declare it lost. Nothing was done.`);
  }
}
