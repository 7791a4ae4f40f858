import { confirm } from '../../base/confirm.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { describeDeletionImpact } from '../../report/deletion-impact.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { dayAndTime } from '../../report/time.ts';
import type { CliContext } from '../context.ts';
import { remainingSpecOf } from './expect-deletion.ts';

/**
 * Shows what will be lost and how long the deletion can still be cancelled. Rejects unless the operator types the
 * cluster name. Does not prompt when stdin is not a terminal.
 * @param confirmation the value of `--yes-i-know`, which skips the prompt
 */
export async function confirmDeletion(
  name: string,
  confirmation: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  if (confirmation !== undefined && confirmation !== name)
    throw new CliError(`--yes-i-know ${confirmation} does not match ${name}. Nothing was done.`, EXIT.badInput);
  const file = await readStatus(paths.status, name);
  if (confirmation !== undefined || !file || file.status.nodes.length === 0) return;
  const controller = await readController(paths.status);
  const graceMs = isAlive(controller, context.clock.now()) ? controller?.deletionGraceMs : undefined;
  const startText = graceMs === undefined ? 'Deletion starts soon' : `Deletion starts in ${describeDuration(graceMs)}`;
  const asOf =
    isAlive(controller, context.clock.now()) || !controller
      ? ''
      : `As of ${dayAndTime(Date.parse(controller.beatAt))}: `;
  // The grace period counts from the removal of the spec, and a confirmation does not restart it.
  const isSpecMissing = (await remainingSpecOf(name, paths)) === null;
  const effects = [
    `${asOf}${describeDeletionImpact(file)}`,
    isSpecMissing
      ? `Deletion may start immediately, and cannot be stopped once started. To retain ${name}, restore its spec instead.`
      : `${startText}, and cannot be stopped once started. To retain ${name}, restore its spec before then or run: ${SKEP.pause(name)}`,
    ...(usesExistingMachines(file.status.provider)
      ? [`To stop managing the swarm without deleting it, run instead: ${SKEP.release(name)}`]
      : []),
  ];
  const answer = await confirm(context, `${effects.map(printable).join('\n')}\nTo delete ${name}, type its name`, name);
  if (answer === 'declined') throw new CliError(`You did not type ${name}. Nothing was done.`);
}
