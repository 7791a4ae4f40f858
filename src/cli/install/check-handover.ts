import { confirm } from '../../base/confirm.ts';
import { CliError } from '../../base/exit.ts';
import { judgeHandover } from '../../install/managers/judge-handover.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { printable } from '../../report/printable.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import type { OpenServers } from './open-servers.ts';

/**
 * Returns the check to run before a spec is sent to the copy on `machine`. It rejects if the controller cannot hand
 * over, and warns once if a successor cannot get a controller. A script is not asked.
 */
export function handoverCheck(opened: OpenServers, machine: string, context: CliContext) {
  let isChecked = false;
  return async (before: Files, { document: { spec } }: LocatedSpec): Promise<void> => {
    if (isChecked || !spec) return;
    const problems = await judgeHandover(opened, { leader: machine, spec, pushed: before }, context);
    isChecked = true;
    if (problems.length === 0) return;
    const warning = [
      `Warning: this spec replaces every manager, but ${machine} cannot install the controller on a new one:`,
      ...problems.map((problem) => `  ${problem}`),
      'Until a new manager runs the controller, the old ones remain managers, and all of them must stay on.',
    ];
    for (const line of warning) printStderr(context, printable(line));
    if (context.isStdinTTY && (await confirm(context, 'Send the spec anyway?')) === 'declined')
      throw new CliError('Nothing was sent.');
  };
}
