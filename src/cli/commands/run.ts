import { join, resolve, sep } from 'node:path';
import { Option } from 'commander';
import { badInput } from '../../base/exit.ts';
import { ownerToRunAs } from '../../controller/store/owner.ts';
import { SKEP } from '../../model/commands.ts';
import { type FollowedBranch, LOG_LEVELS, type LogLevel, type RunOptions } from '../../model/run-options.ts';
import type { WebAddress } from '../../model/web-address.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import {
  parseAddress,
  parseCount,
  parseDuration,
  parseFleetName,
  parsePageUrl,
  parsePositive,
  parsePositiveDuration,
} from '../flags.ts';

interface Flags extends PathFlags {
  readonly once?: true;
  readonly owner?: string;
  readonly resync?: number;
  readonly deletionGrace?: number;
  readonly maxDeletions?: number;
  readonly workers?: number;
  readonly notifyFile?: string;
  readonly logLevel?: LogLevel;
  readonly logFormat?: 'json' | 'pretty';
  readonly web?: WebAddress | 'off';
  readonly name?: string;
  readonly url?: string;
  readonly git?: string;
  readonly branch?: string;
  readonly checkout?: string;
  readonly demo?: true;
}

export const addRun: AddCommand = ({ register, context, action }) => {
  const command = register('run', { runs: 'here', needsNoSpec: true })
    .description('Run the controller: continuously reconcile every declared cluster.')
    .option('--once', 'reconcile until every cluster matches its spec, then exit 0, or 1 with the reasons')
    .option(
      '--owner <id>',
      'owner ID of these clusters (SKEP_OWNER, default: the ID last used here, else a hash of the specs and status paths)',
    )
    .option(
      '--resync <duration>',
      'observe every cluster at least this often (SKEP_RESYNC, default 60s)',
      parsePositiveDuration,
    )
    .option(
      '--deletion-grace <duration>',
      'delete a cluster only after its spec has been missing this long (SKEP_DELETION_GRACE, default 30s)',
      parseDuration,
    )
    .option(
      '--max-deletions <n>',
      'delete at most this many clusters per hour; further deletions wait for skep confirm (SKEP_MAX_DELETIONS, default 1)',
      parseCount,
    )
    .option('--workers <n>', 'clusters to reconcile concurrently (SKEP_WORKERS, default 8)', parsePositive)
    .option(
      '--notify-file <file>',
      'notify the receivers in this file of cluster problems; see docs/guides/monitoring.md (SKEP_NOTIFY_FILE)',
    )
    .addOption(
      new Option('--log-level <level>', 'lowest level to log (SKEP_LOG_LEVEL, default info)').choices([...LOG_LEVELS]),
    )
    .addOption(
      new Option(
        '--log-format <format>',
        'log format (SKEP_LOG_FORMAT, default pretty on a terminal, else json)',
      ).choices(['pretty', 'json']),
    )
    .option(
      '--web <address>',
      'listen address of the web UI, or off (SKEP_WEB, default 127.0.0.1:7537; off with --once)',
      parseAddress,
    )
    .option(
      '--name <name>',
      'fleet name shown in the web UI, notifications, metrics and alerts, e.g. production (SKEP_NAME)',
      parseFleetName,
    )
    .option(
      '--url <address>',
      'external URL of the web UI, for links in notifications and alerts (SKEP_URL)',
      parsePageUrl,
    )
    .option('--git <url>', 'deploy every commit of this repository, which skep fetches every 30 seconds (SKEP_GIT)')
    .option(
      '--branch <name>',
      "with --git: the branch (SKEP_BRANCH, default: the checkout's, else the repository's default)",
    )
    .option(
      '--checkout <dir>',
      'with --git: the clone that skep maintains (SKEP_CHECKOUT, default ./repository). --specs then defaults to its directory clusters',
    )
    .option('--demo', 'write demo.yaml when the specs directory is empty, and show the clusters while skep runs');
  // Compose and Dokku run a one-off command under this name.
  const advice = `This command starts the controller. To run a program in a service: ${SKEP.exec('CLUSTER', 'SERVICE', 'COMMAND')}\n`;
  command.configureOutput({
    ...command.configureOutput(),
    outputError: (text, write) => write(/too many arguments|'--rm'/.test(text) ? text + advice : text),
  });
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (flags: Flags) => {
      const options = await runOptions(flags, context);
      if (!flags.demo) {
        return context.runController(options, context.signal, (link) => {
          if (link !== null && context.stdout.isTTY) print(context, `Web UI: ${link}`);
        });
      }
      const { runDemo } = await import('../live/run-demo.ts');
      return runDemo(options, context);
    }),
  );
};

/** Precedence: flags, then environment variables, then defaults. */
async function runOptions(flags: Flags, context: CliContext): Promise<RunOptions> {
  const { env, stderr } = context;
  const git = await followedBranchOf(flags, context);
  const specs = flags.specs ?? env.SKEP_SPECS ?? (git && join(git.checkout, 'clusters'));
  const paths = pathsOf({ ...flags, ...(specs && { specs }) }, context);
  if (git && !`${paths.specs}${sep}`.startsWith(git.checkout + sep))
    throw badInput(
      `With --git, the specs directory must be in the checkout ${git.checkout}, but it is ${paths.specs}.`,
    );
  const numberFromEnv = (name: string, parse: (text: string) => number): number | undefined => {
    const text = env[name];
    return text === undefined || text === '' ? undefined : parseEnvVar(name, text, parse);
  };
  const notifyFile = flags.notifyFile ?? env.SKEP_NOTIFY_FILE;
  return {
    paths,
    ...(git && { git }),
    ...(notifyFile ? { notifyFile: resolve(context.cwd, notifyFile) } : {}),
    owner: await ownerToRunAs(flags.owner, paths, context),
    once: flags.once ?? false,
    resyncMs: flags.resync ?? numberFromEnv('SKEP_RESYNC', parsePositiveDuration) ?? 60_000,
    deletionGraceMs: flags.deletionGrace ?? numberFromEnv('SKEP_DELETION_GRACE', parseDuration) ?? 30_000,
    maxDeletions: flags.maxDeletions ?? numberFromEnv('SKEP_MAX_DELETIONS', parseCount) ?? 1,
    workers: flags.workers ?? numberFromEnv('SKEP_WORKERS', parsePositive) ?? 8,
    logLevel: flags.logLevel ?? oneOf('SKEP_LOG_LEVEL', env.SKEP_LOG_LEVEL, LOG_LEVELS) ?? 'info',
    logFormat:
      flags.logFormat ??
      oneOf('SKEP_LOG_FORMAT', env.SKEP_LOG_FORMAT, ['json', 'pretty'] as const) ??
      (stderr.isTTY ? 'pretty' : 'json'),
    logToFile: flags.demo === true,
    web: webAddress(flags, env.SKEP_WEB),
    ...fleetOf(flags, env),
  };
}

async function followedBranchOf(flags: Flags, { env, cwd }: CliContext): Promise<FollowedBranch | undefined> {
  const url = flags.git ?? (env.SKEP_GIT || undefined);
  if (url === undefined) {
    if (flags.branch ?? flags.checkout) throw badInput('--branch and --checkout require --git');
    return undefined;
  }
  if (flags.demo) throw badInput('--demo cannot be used with --git');
  const { assertGitUrl } = await import('../../spec-files/delivery/git/source.ts');
  if (!url.startsWith('file://')) assertGitUrl(url, "Use an SSH URL, or git's credential helper.");
  const checkout = resolve(cwd, flags.checkout ?? (env.SKEP_CHECKOUT || 'repository'));
  return { url, branch: flags.branch ?? (env.SKEP_BRANCH || undefined), checkout };
}

function fleetOf({ name, url }: Flags, { SKEP_NAME, SKEP_URL }: CliContext['env']): Pick<RunOptions, 'fleet'> {
  const fleetName = name ?? (SKEP_NAME ? parseEnvVar('SKEP_NAME', SKEP_NAME, parseFleetName) : undefined);
  const fleetUrl = url ?? (SKEP_URL ? parseEnvVar('SKEP_URL', SKEP_URL, parsePageUrl) : undefined);
  return fleetName || fleetUrl
    ? { fleet: { ...(fleetName && { name: fleetName }), ...(fleetUrl && { url: fleetUrl }) } }
    : {};
}

function webAddress({ web, once }: Flags, variable: string | undefined): WebAddress | null {
  const address = web ?? (variable ? parseEnvVar('SKEP_WEB', variable, parseAddress) : undefined);
  if (address === 'off') return null;
  return address ?? (once ? null : { host: '127.0.0.1', port: 7537 });
}

function oneOf<T extends string>(name: string, text: string | undefined, allowed: readonly T[]): T | undefined {
  if (text === undefined || text === '') return undefined;
  const match = allowed.find((value) => value === text);
  if (match === undefined) throw badInput(`${name}=${text}: must be one of ${allowed.join(', ')}`);
  return match;
}

function parseEnvVar<T>(name: string, text: string, parse: (text: string) => T): T {
  try {
    return parse(text);
  } catch (error) {
    // A URL may contain a password.
    throw badInput(`${name}=${text.replace(/\/\/[^/@]*@/, '//…@')}: ${(error as Error).message}`);
  }
}
