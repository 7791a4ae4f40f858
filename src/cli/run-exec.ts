import type { Command } from 'commander';
import { EXIT } from '../base/exit.ts';
import type { CommandSetup } from './command.ts';
import { addExec } from './commands/exec.ts';
import type { CliContext } from './context.ts';
import { withDefaultCluster } from './names/default-cluster.ts';
import { createProgram, exitCodeHelp, exitCodeOf } from './program.ts';
import { registerIn } from './registration.ts';
import { guardAccount } from './remote/account-guard.ts';
import { routeCommand } from './remote/route-command.ts';
import { separateCommand } from './separate-command.ts';

/** Like `runCli` for `skep exec`, without the time that loading all other commands takes. */
export async function runExec(argv: readonly string[], unguarded: CliContext): Promise<number> {
  const { context, select } = guardAccount(unguarded);
  let exitCode: number = EXIT.success;
  let fullArgv = argv;
  const action: CommandSetup['action'] =
    (run) =>
    async (...args) => {
      const command = args.at(-1) as Command;
      select(command);
      exitCode = await routeCommand(command, fullArgv, context, run);
    };
  const program = createProgram(context);
  addExec({ register: registerIn(program), context, action });
  program.commands[0]?.addHelpText('after', `\n${exitCodeHelp('exec')}`);
  try {
    fullArgv = await withDefaultCluster(argv, program, context);
    await program.parseAsync(separateCommand(fullArgv, program), { from: 'user' });
    return exitCode;
  } catch (error) {
    return exitCodeOf(error, context);
  }
}
