import { CliError } from '../../base/exit.ts';
import {
  describeAbsence,
  FAILOVER,
  findCopies,
  type ManagerCopy,
  type Managers,
} from '../../install/managers/find-copies.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/**
 * Returns the copy on which a command runs: the leader or, without a quorum, an observer. Waits during a failover.
 * @param preferred the observer to choose, if it is one
 */
export async function waitForCopy(managers: Managers, context: CliContext, preferred?: string): Promise<ManagerCopy> {
  const { clock, signal } = context;
  const deadline = clock.monotonic() + FAILOVER.timeoutMs;
  for (let polls = 0; ; polls++) {
    const found = await findCopies(managers, context);
    const observers = found.copies.filter(({ report }) => report?.role === 'observer');
    const chosen = found.leader ?? observers.find(({ machine }) => machine === preferred) ?? observers[0];
    if (chosen) return chosen;
    const isFailover =
      !found.deniedLeader && found.copies.some(({ report }) => report !== null && report.role !== 'excluded');
    if (!isFailover || clock.monotonic() >= deadline) throw new CliError(describeAbsence(managers, found));
    if (polls === 0) printStderr(context, `${managers.cluster} has no leader at the moment. Waiting for one.`);
    await clock.sleep(FAILOVER.pollMs, signal);
  }
}
