import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { CliError } from '../base/exit.ts';
import type { CliContext } from './context.ts';
import { pathsOf } from './files/paths.ts';
import { registrationOf } from './registration.ts';
import { scanArguments } from './scan-arguments.ts';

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
  const { positions, dashesAt, values } = scanArguments(argv, command);
  const args = argv.filter((_, index) => positions.includes(index));
  const [start, second] = positions;
  const asksForHelp = argv.slice(0, second).some((arg) => arg === '--help' || arg === '-h');
  if (start === undefined || asksForHelp || !mayOmitCluster(args, dashesAt)) return argv;

  const [first = ''] = args;
  const { specs, status, table } = pathsOf(values, context);
  // A shared table can have clusters of which this computer has no file.
  if (table !== undefined || existsSync(join(status, `${first}.json`))) return argv;
  const [{ readSpecDirectory, specsNamed }, { onlyCluster }] = await Promise.all([
    import('../spec-files/spec-files.ts'),
    import('../operations/deploy/only-cluster.ts'),
  ]);
  if (specsNamed(await readSpecDirectory(specs), first).length > 0) return argv;
  const cluster = await onlyCluster(specs).catch((error: unknown) => {
    if (error instanceof CliError) error.message = `${first} is not a known cluster. ${error.message}`;
    throw error;
  });
  return argv.toSpliced(start, 0, cluster);
}
