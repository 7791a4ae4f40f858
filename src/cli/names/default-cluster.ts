import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { badInput, CliError } from '../../base/exit.ts';
import type { CliContext } from '../context.ts';
import { pathsOf } from '../files/paths.ts';
import { registrationOf } from '../registration.ts';
import { scanArguments } from '../scan-arguments.ts';

/**
 * Inserts the only declared cluster into a command line that omits it, such as `skep logs web`. A first argument that
 * has a spec or a status is always the cluster, even if a service has the same name.
 * @throws if the cluster is omitted, and the specs declare none or several
 */
export async function withDefaultCluster(
  argv: readonly string[],
  program: Command,
  context: CliContext,
): Promise<readonly string[]> {
  const command = program.commands.find((candidate) => candidate.name() === argv[0]);
  const mayOmitCluster = command && registrationOf(command).mayOmitCluster;
  if (!mayOmitCluster) return argv;
  const { positions, dashesAt, values, optionEnds } = scanArguments(argv, command);
  const args = argv.filter((_, index) => positions.includes(index));
  const [start = 1, second] = positions;
  const asksForHelp = argv.slice(0, second).some((arg) => arg === '--help' || arg === '-h');
  const [first] = args;
  // commander reports a missing required argument.
  if (asksForHelp || (first === undefined && command.registeredArguments.some(({ required }) => required))) return argv;
  if (!mayOmitCluster(args, dashesAt, Object.keys(optionEnds))) {
    if (first !== undefined || registrationOf(command).coversAllClusters) return argv;
    throw badInput(`Name the cluster or a stack. Usage: skep ${command.name()} ${command.usage()}`);
  }

  const { specs, status, table } = pathsOf(values, context);
  // A shared table can have clusters of which this computer has no file.
  if (first !== undefined && (table !== undefined || existsSync(join(status, `${first}.json`)))) return argv;
  const [{ readSpecDirectory, specsNamed }, { onlyCluster }] = await Promise.all([
    import('../../spec-files/spec-files.ts'),
    import('../../operations/deploy/only-cluster.ts'),
  ]);
  if (first === undefined) return argv.toSpliced(start, 0, await onlyCluster(specs));
  if (specsNamed(await readSpecDirectory(specs), first).length > 0) return argv;
  const cluster = await onlyCluster(specs).catch((error: unknown) => {
    if (error instanceof CliError) error.message = `${first} is not a known cluster. ${error.message}`;
    throw error;
  });
  command.setOptionValue('isClusterOmitted', true);
  return argv.toSpliced(start, 0, cluster);
}
