import { confirm } from '../../base/confirm.ts';
import { managerDestination } from '../../install/managers/manager-files.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { withServers } from './open-servers.ts';
import { type PushOptions, push } from './push.ts';

/**
 * Call after a command has edited the spec of a cluster whose skep runs on its managers. Pushes if the operator agrees
 * or wants to wait for the result, and otherwise says how the edit takes effect.
 */
export function deliverEdit(name: string, isAwaited: boolean, paths: Paths, context: CliContext): Promise<void> {
  return offerPush({ name, isAwaited, receiver: 'managers' }, context, (use) =>
    withServers(name, paths, context, async (opened) => {
      const { machine } = await waitForCopy(opened, context);
      await use(managerDestination(opened, machine), (options) => push(opened, options, paths, context));
    }),
  );
}

type UseDestination = (destination: FileDestination, push: (options: PushOptions) => Promise<unknown>) => Promise<void>;

/** @param connect is called only if there may be a push */
export async function offerPush(
  { name, isAwaited, receiver }: { name: string; isAwaited: boolean; receiver: 'managers' | 'controller' },
  context: CliContext,
  connect: (use: UseDestination) => Promise<void>,
): Promise<void> {
  const advice = `The ${receiver} ${receiver === 'managers' ? 'do' : 'does'} not have this change yet. Send it with ${SKEP.push(name)}, or commit and push it if skep was installed with --git.`;
  if (!isAwaited && !context.isStdinTTY) return printStderr(context, advice);
  return connect(async (destination, pushAll) => {
    const git = gitSourceIn((await destination.read())?.pushed?.files ?? {});
    if (git) return printStderr(context, `To apply this change, commit it and push it to the branch ${git.branch}.`);
    const answer = isAwaited
      ? 'confirmed'
      : await confirm(context, `Push all files of ${name} to its ${receiver} now?`);
    if (answer !== 'confirmed') return printStderr(context, `To send it later: ${SKEP.push(name)}`);
    await pushAll({ settings: { files: {}, descriptions: [] }, force: false });
  });
}
