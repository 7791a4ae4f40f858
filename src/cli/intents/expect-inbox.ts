import { existsSync } from 'node:fs';
import { badInput } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

/**
 * Refuses a request that the running controller would never read. A controller creates its state directory when it starts, so a
 * directory that does not exist is not that controller's.
 */
export async function assertInboxExists({ status, state, table }: Paths, { clock }: CliContext): Promise<void> {
  if (table !== undefined || existsSync(state) || !isAlive(await readController(status), clock.now())) return;
  throw badInput(
    `The running controller does not use the state directory ${state}, which does not exist, so it would not receive this request. Set --state or SKEP_STATE to the controller's value.`,
  );
}
