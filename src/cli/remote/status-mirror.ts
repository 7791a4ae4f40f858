import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CliError, EXIT } from '../../base/exit.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import type { Paths } from '../../model/paths.ts';
import type { ControllerFile } from '../../model/status/fleet-status.ts';
import { parseStatusText } from '../../model/status/parse-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext, StatusMirror } from '../context.ts';
import type { InstalledCluster } from './installed-clusters.ts';
import { mirroredFromFile } from './misrouted-request.ts';
import { type StatusSource, statusSourceOf, tableSource } from './status-sources.ts';

export interface MirrorOptions {
  readonly clusters: readonly InstalledCluster[];
  /** The command also covers clusters of a local controller. */
  readonly hasOthers: boolean;
  /** If set, an unreachable cluster fails the command. Otherwise its last known status is used. */
  readonly needsCurrent: boolean;
  /** See `Registration`. */
  readonly usesEngines?: boolean | undefined;
}

type Use = (directory: string, mirror?: StatusMirror) => Promise<number>;

const REFRESH_MS = 1_000;
const HEARTBEAT = '_controller.json';
const IS_FILE_NAME = /^\w[\w.-]*\.json$/;
const isClusterFile = (file: string): boolean => !file.startsWith('_') && file !== 'index.json';

/**
 * Calls `use` with a temporary status directory that follows the leaders of these clusters, also across a failover.
 * Each cluster's status is also written to the real status directory, for pipelines.
 */
export function withStatusMirror({ clusters, ...options }: MirrorOptions, paths: Paths, context: CliContext, use: Use) {
  const open = (signal: AbortSignal) =>
    Promise.all(clusters.map((each) => statusSourceOf(each, paths, context, signal, options.usesEngines)));
  return mirror(open, options, paths, context, use);
}

/**
 * The same for `--state dynamodb://TABLE` on a computer where no controller or standby keeps the status directory current.
 * If the table cannot be read, a directory that a controller once wrote is used as it is.
 */
export async function withTableMirror(
  { table, needsCurrent }: { readonly table: string; readonly needsCurrent: boolean },
  paths: Paths,
  context: CliContext,
  use: Use,
): Promise<number> {
  const local = await readController(paths.status);
  const owner = local?.owner ?? context.env.SKEP_OWNER;
  if (!owner)
    printStderr(
      context,
      `Warning: skep cannot read the table ${table} without an owner name, and uses only ${printable(paths.status)}. Set SKEP_OWNER to the controller's --owner.`,
    );
  if (!owner || isAlive(local, context.clock.now())) return use(paths.status);
  const source = tableSource(await context.sharedState(table, owner), table);
  const first = local && (await source.fetch());
  if (first === null || (typeof first !== 'string' && first.controller !== null))
    return mirror(async () => [source], { hasOthers: false, needsCurrent }, paths, context, use);
  await source.close();
  if (typeof first === 'string') printStderr(context, printable(first));
  return use(paths.status);
}

async function mirror(
  open: (signal: AbortSignal) => Promise<readonly StatusSource[]>,
  { hasOthers, needsCurrent }: Omit<MirrorOptions, 'clusters'>,
  paths: Paths,
  context: CliContext,
  use: Use,
): Promise<number> {
  const done = new AbortController();
  const signal = AbortSignal.any([context.signal, done.signal]);
  const sources = await open(signal);
  const directory = await mkdtemp(join(tmpdir(), 'skep-status-'));
  const write = createWriter(directory);
  const controllers = new Map<StatusSource | null, ControllerFile | null>();
  const warnings = new Map<StatusSource, string | undefined>();
  const leaders = new Map<string | null, string | undefined>();
  const stored = new Map<string, string>();
  const isOnlySource = !hasOthers && sources.length === 1;

  async function copyLocalFiles(): Promise<void> {
    const isMirrored = (file: string): boolean =>
      sources.some(({ cluster }) => cluster === null || file === `${cluster}.json`);
    for (const file of await readdir(paths.status).catch(() => [])) {
      if (!file.endsWith('.json') || file === HEARTBEAT) continue;
      if (isMirrored(file) ? needsCurrent : !hasOthers) continue;
      const text = await readFile(join(paths.status, file), 'utf8').catch(() => null);
      if (text !== null) await write(file, text);
    }
    if (hasOthers) controllers.set(null, await readController(paths.status));
  }

  /** Returns why the statuses could not be fetched, or null. */
  async function fetch(source: StatusSource): Promise<string | null> {
    const fetched = await source.fetch();
    leaders.set(source.cluster, typeof fetched === 'string' ? undefined : fetched.leader);
    if (typeof fetched === 'string') return fetched;
    const { cluster } = source;
    controllers.set(source, fetched.controller);
    if (fetched.warning && fetched.warning !== warnings.get(source)) warn(fetched.warning);
    warnings.set(source, fetched.warning);
    for (const [file, text] of Object.entries(fetched.files)) {
      const isWanted =
        cluster === null ? file !== HEARTBEAT : file === `${cluster}.json` || (file === '_source.json' && isOnlySource);
      if (!isWanted || !IS_FILE_NAME.test(file) || stored.get(file) === text) continue;
      stored.set(file, text);
      await write(file, text);
      // A read-only checkout must not make the command fail.
      if (isClusterFile(file)) await storeForPipelines(cluster, file, text).catch(() => {});
    }
    return null;
  }

  async function storeForPipelines(cluster: string | null, file: string, status: string): Promise<void> {
    // A controller that stopped here continues with its own files.
    if (cluster === null && (await readController(paths.status))) return;
    await replaceFile(join(paths.status, file), status);
    const controller = (parseStatusText(status) as StatusFile).status.controller;
    if (!controller || cluster === null) return;
    await replaceFile(mirroredFromFile(cluster, paths), controller.id);
    ignoreState(paths);
  }

  async function refresh(): Promise<readonly string[]> {
    await copyLocalFiles();
    const problems = (await Promise.all(sources.map(fetch))).flatMap((problem) => problem ?? []);
    // A status directory describes one controller, so a stopped one takes precedence.
    const known = [...controllers.values()].flatMap((controller) => controller ?? []);
    const shown = known.find((controller) => !isAlive(controller, context.clock.now())) ?? known[0];
    // One controller's term and branch say nothing about the clusters of another.
    const shared = known.length > 1 && { term: 0, git: undefined };
    if (shown) await write(HEARTBEAT, JSON.stringify({ ...shown, ...shared }));
    return problems;
  }

  let updating: Promise<void> | undefined;
  let updates = 0;
  let lastProblems = '';
  /** One at a time, so that an older response never replaces a newer one. */
  function update(): Promise<void> {
    updating ??= refresh()
      .then((all) => {
        const problems = all.join('\n');
        // On a terminal, the cursor may be at the end of the command's progress line.
        if (problems !== lastProblems && problems !== '') warn(context.stderr.isTTY ? `\n${problems}` : problems);
        lastProblems = problems;
        updates++;
      })
      .finally(() => {
        updating = undefined;
      });
    return updating;
  }

  async function follow(): Promise<void> {
    // Other commands, such as `skep logs`, read the status once and may then run for days.
    while (needsCurrent) {
      const before = updates;
      await context.clock.sleep(REFRESH_MS, signal);
      if (updates === before) await update();
    }
  }
  const warn = (text: string): void => {
    for (const line of text.split('\n')) printStderr(context, printable(line));
  };

  let following: Promise<void> = Promise.resolve();
  try {
    const problems = await refresh();
    if (needsCurrent && !hasOthers && problems.length === sources.length) throw new CliError(problems.join('\n'));
    problems.forEach(warn);
    following = follow().catch((error: Error) => {
      if (!signal.aborted) warn(`The status is no longer updated: ${error.message}`);
    });
    const code = await use(directory, {
      leaderOf: (cluster) => leaders.get(cluster),
      refresh: () => update().catch(() => {}), // a lasting failure is reported by `follow`
    });
    return needsCurrent && problems.length > 0 && code === EXIT.success ? EXIT.failure : code;
  } finally {
    done.abort();
    await following;
    await Promise.all(sources.map((source) => source.close()));
    await rm(directory, { recursive: true, force: true });
  }
}

/** Replaces files atomically, and only if they changed, because `skep status --watch` redraws on every change. */
function createWriter(directory: string): (file: string, text: string) => Promise<void> {
  const written = new Map<string, string>();
  return async (file, text) => {
    if (written.get(file) === text) return;
    written.set(file, text);
    await writeAtomic(join(directory, file), text);
  };
}
