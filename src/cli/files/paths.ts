import { resolve } from 'node:path';
import type { Command } from 'commander';
import { badInput } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import type { CliContext } from '../context.ts';

/** Default paths by flag name. Each also has an environment variable, e.g. SKEP_SPECS. */
const DEFAULTS = { specs: './clusters', status: './status', state: './.skep' } as const;
const PATH_DESCRIPTIONS = {
  specs: 'directory with the ClusterSpec files',
  status: 'directory with the status files',
  state: 'directory for history and intents, or dynamodb://TABLE',
} as const;
type PathName = keyof typeof DEFAULTS;

/** `instances` and `statusCopy` are no flags: `routeCommand` sets them. */
export type PathFlags = { readonly [W in PathName]?: string } & Pick<Paths, 'instances' | 'statusCopy'>;

/** Adds the given subset of `--specs`, `--status` and `--state`. */
export function withPaths(command: Command, ...names: readonly PathName[]): Command {
  for (const name of names) {
    const description = `${PATH_DESCRIPTIONS[name]} (SKEP_${name.toUpperCase()}, default ${DEFAULTS[name]})`;
    command.option(`--${name} <dir>`, description);
  }
  return command;
}

const TABLE_SCHEME = 'dynamodb://';
/** DynamoDB's rule for table names (CreateTable in its API reference). */
const TABLE_NAME = /^[A-Za-z0-9_.-]{3,255}$/;

/** Resolves absolute paths. Precedence: flags, then environment variables, then defaults. */
export function pathsOf(flags: PathFlags, { env, cwd }: CliContext): Paths {
  const settingOf = (name: PathName): string => flags[name] ?? env[`SKEP_${name.toUpperCase()}`] ?? DEFAULTS[name];
  const state = settingOf('state');
  const paths = {
    specs: resolve(cwd, settingOf('specs')),
    status: resolve(cwd, settingOf('status')),
    ...(flags.statusCopy && { statusCopy: flags.statusCopy }),
    ...(flags.instances && { instances: flags.instances }),
  };
  if (!state.startsWith(TABLE_SCHEME)) return { ...paths, state: resolve(cwd, state) };
  const table = state.slice(TABLE_SCHEME.length);
  if (!TABLE_NAME.test(table)) throw badInput(`--state ${state}: expected dynamodb:// followed by the name of a table`);
  return { ...paths, state: resolve(cwd, DEFAULTS.state), table };
}
