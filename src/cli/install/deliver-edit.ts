import { gitSourceIn } from '../../delivery/git/source.ts';
import { readFileSet } from '../../installer/manager-files.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { withServers } from './open-servers.ts';
import { push } from './push.ts';

/**
 * Call after a command has edited the spec of a cluster whose skep runs on its managers. Pushes if the operator agrees
 * or wants to wait for the result, and otherwise says how the edit takes effect.
 */
export function deliverEdit(name: string, isAwaited: boolean, paths: Paths, context: CliContext): Promise<void> {
  const advice = `The managers do not have this change yet. Send it with ${SKEP.push(name)}, or commit and push it if skep was installed with --git.`;
  if (!isAwaited && !context.isStdinTTY) return Promise.resolve(printStderr(context, advice));
  return withServers(name, paths, context, async (opened) => {
    const { machine } = await waitForCopy(opened, context);
    const git = gitSourceIn((await readFileSet(opened, machine))?.pushed?.files ?? {});
    if (git) return printStderr(context, `To apply this change, commit it and push it to the branch ${git.branch}.`);
    const answer = isAwaited ? 'yes' : await context.ask(`Push all files of ${name} to its managers now? [y/N] `);
    if (!/^y(es)?$/i.test(answer?.trim() ?? '')) return printStderr(context, `To send it later: ${SKEP.push(name)}`);
    await push(opened, { settings: { files: {}, descriptions: [] }, force: false }, paths, context);
  });
}
