import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CliError, EXIT } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { type Copy, describeAbsence, findCopies, type Managers } from '../../installer/find-copies.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import type { ControllerFile } from '../../model/status/fleet-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import type { InstalledCluster } from './installed-clusters.ts';
import { mirroredFromFile } from './misrouted-request.ts';

export interface MirrorOptions {
  readonly clusters: readonly InstalledCluster[];
  /** The command also covers clusters of a local controller. */
  readonly hasOthers: boolean;
  /** If set, an unreachable cluster fails the command. Otherwise its last known status is used. */
  readonly needsCurrent: boolean;
}

const REFRESH_MS = 1_000;

/**
 * Calls `use` with a temporary status directory that follows the leaders of these clusters, also across a failover.
 * Each cluster's status is also written to the real status directory, for pipelines.
 */
export async function withStatusMirror(
  { clusters, hasOthers, needsCurrent }: MirrorOptions,
  paths: Paths,
  context: CliContext,
  use: (directory: string) => Promise<number>,
): Promise<number> {
  const done = new AbortController();
  const signal = AbortSignal.any([context.signal, done.signal]);
  const directory = await mkdtemp(join(tmpdir(), 'skep-status-'));
  const all: Managers[] = [];
  for (const { name, document } of clusters) {
    const machines = document.spec.spec.hosts?.machines ?? [];
    all.push({ cluster: name, machines, signal, servers: await context.servers(document) });
  }
  const write = createWriter(directory);
  const controllers = new Map<string, ControllerFile | null>();
  const stored = new Map<string, string>();

  async function copyLocalFiles(): Promise<void> {
    const isMirrored = (file: string): boolean => clusters.some(({ name }) => file === `${name}.json`);
    for (const file of await readdir(paths.status).catch(() => [])) {
      if (!file.endsWith('.json') || file === '_controller.json') continue;
      if (isMirrored(file) ? needsCurrent : !hasOthers) continue;
      const text = await readFile(join(paths.status, file), 'utf8').catch(() => null);
      if (text !== null) await write(file, text);
    }
    if (hasOthers) controllers.set('', await readController(paths.status));
  }

  /** Returns why the cluster's status could not be fetched, or null. */
  async function fetch(managers: Managers): Promise<string | null> {
    const { cluster } = managers;
    const found = await findCopies(managers, context);
    const { best } = found;
    if (!best?.report || best.report.role === 'excluded') return describeAbsence(cluster, found);
    controllers.set(cluster, controllerOf(best));
    const source = best.files['_source.json'];
    if (source !== undefined && !hasOthers && clusters.length === 1) await write('_source.json', source);
    const status = best.files[`${cluster}.json`];
    if (status === undefined || stored.get(cluster) === status) return null;
    stored.set(cluster, status);
    await write(`${cluster}.json`, status);
    // A read-only checkout must not make the command fail.
    await storeForPipelines(cluster, status).catch(() => {});
    return null;
  }

  async function storeForPipelines(cluster: string, status: string): Promise<void> {
    await replaceFile(join(paths.status, `${cluster}.json`), status);
    const controller = (JSON.parse(status) as StatusFile).status.controller;
    if (!controller) return;
    await replaceFile(mirroredFromFile(cluster, paths), controller.id);
    ignoreState(paths);
  }

  async function refresh(): Promise<readonly string[]> {
    await copyLocalFiles();
    const problems = (await Promise.all(all.map(fetch))).flatMap((problem) => problem ?? []);
    // A status directory describes one controller, so a stopped one takes precedence.
    const known = [...controllers.values()].flatMap((controller) => controller ?? []);
    const shown = known.find((controller) => !isAlive(controller, context.clock.now())) ?? known[0];
    if (shown) await write('_controller.json', JSON.stringify(shown));
    return problems;
  }

  async function follow(): Promise<void> {
    // Other commands, such as `skep logs`, read the status once and may then run for days.
    for (let last = ''; needsCurrent; ) {
      await context.clock.sleep(REFRESH_MS, signal);
      const problems = (await refresh()).join('\n');
      if (problems !== last && problems !== '') warn(problems);
      last = problems;
    }
  }
  const warn = (text: string): void => {
    for (const line of text.split('\n')) printStderr(context, printable(line));
  };

  let following: Promise<void> = Promise.resolve();
  try {
    const problems = await refresh();
    if (needsCurrent && !hasOthers && problems.length === clusters.length) throw new CliError(problems.join('\n'));
    problems.forEach(warn);
    following = follow().catch((error: Error) => {
      if (!signal.aborted) warn(`The status is no longer updated: ${error.message}`);
    });
    const code = await use(directory);
    return needsCurrent && problems.length > 0 && code === EXIT.success ? EXIT.failure : code;
  } finally {
    done.abort();
    await following;
    await Promise.all(all.map(({ servers }) => servers.close()));
    await rm(directory, { recursive: true, force: true });
  }
}

/** The copy's heartbeat, on this computer's clock. */
function controllerOf({ files, clockLagMs }: Copy): ControllerFile | null {
  const shift = (value: unknown): ControllerFile => {
    const file = value as ControllerFile;
    return { ...file, beatAt: isoTime(Date.parse(file.beatAt) + clockLagMs) };
  };
  return parseJson({ parse: shift }, files['_controller.json'] ?? '');
}

/** Replaces files atomically, and only if they changed, because `skep status --watch` redraws on every change. */
function createWriter(directory: string): (file: string, text: string) => Promise<void> {
  const written = new Map<string, string>();
  return async (file, text) => {
    if (written.get(file) === text) return;
    written.set(file, text);
    await writeFile(join(directory, `.${file}`), text);
    await rename(join(directory, `.${file}`), join(directory, file));
  };
}
