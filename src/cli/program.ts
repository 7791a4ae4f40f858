import { Command, CommanderError } from 'commander';
import { CliError, EXIT } from '../base/exit.ts';
import { printable } from '../report/printable.ts';
import type { CliContext } from './context.ts';

/** The exit code section of a command's help. Only `plan` uses code 3. */
export const exitCodeHelp = (command: string): string =>
  command === 'plan'
    ? 'Exit codes: 0 success, 1 failure, 2 invalid input; with --detailed-exitcode also 3 changes pending\n(terraform uses 2 for this).'
    : 'Exit codes: 0 success, 1 failure, 2 invalid input.';

/** The program without any commands. */
export function createProgram({ stdout, stderr, version }: CliContext): Command {
  const program = new Command('skep')
    .description('Declarative controller for Docker Swarm clusters.')
    .version(version)
    .exitOverride()
    .showHelpAfterError('(run skep COMMAND --help for usage)')
    .addHelpText('after', `\n${exitCodeHelp('skep')}`);
  return program.configureOutput({
    writeOut: (text) => stdout.write(text),
    writeErr: (text) => stderr.write(text),
    getOutHelpWidth: () => stdout.columns() ?? 80,
    getErrHelpWidth: () => stderr.columns() ?? 80,
    getOutHasColors: () => false,
    getErrHasColors: () => false,
  });
}

/** Prints the error of a command. Rethrows an error that is a bug in skep. */
export function exitCodeOf(error: unknown, { stderr, signal }: CliContext): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.success : EXIT.badInput;
  if (error instanceof CliError) {
    for (const line of error.message.split('\n')) stderr.write(`${printable(line)}\n`);
    return error.exitCode;
  }
  if (signal.aborted) {
    stderr.write('Interrupted before the command finished.\n');
    return EXIT.failure;
  }
  const systemError = error as NodeJS.ErrnoException;
  if (typeof systemError.code === 'string' && systemError.syscall !== undefined) {
    stderr.write(`${printable(systemError.message)}\n`);
    return EXIT.failure;
  }
  throw error;
}
