import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { CliError } from '../base/exit.ts';
import { SKEP } from '../model/commands.ts';
import type { CliContext } from './context.ts';
import { type PathFlags, pathsOf } from './files/paths.ts';
import { registrationOf } from './registration.ts';

/** Adds the first step to the error of a command that found neither a cluster spec nor a status. */
export async function withFirstStep(error: unknown, command: Command, context: CliContext): Promise<unknown> {
  const needsCluster =
    !registrationOf(command).needsNoSpec &&
    command.options.some(({ long }) => long === '--specs' || long === '--status');
  const advice = SKEP.init('root@SERVER');
  if (!(error instanceof CliError) || !needsCluster || error.message.includes(advice)) return error;
  const { readSpecDirectory } = await import('../spec-files/spec-files.ts');
  const { specs, status } = pathsOf({ ...command.opts<PathFlags>(), state: '.' }, context);
  const files = await readSpecDirectory(specs).catch(() => null);
  if (files?.length !== 0 || existsSync(status)) return error;
  error.message += `\nTo set up a cluster on your own server, run: ${advice}`;
  return error;
}
