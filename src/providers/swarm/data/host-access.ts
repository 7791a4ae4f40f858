import { posix } from 'node:path';
import { isWithin } from '../../../model/data/admission.ts';
import { asLines, type ContainerMount, type NodeContext, type ScriptJob } from './job.ts';
import { runScript } from './script-container.ts';

/**
 * How a script reaches the node's file system. The container enforces each limit, so that a bug in a script cannot erase
 * a node: a script either reads the node, or renames within the paths of its operation. deletion.ts deletes.
 */

/** Where scripts see the node's directories, each at its own path. */
export const HOST = '/host';
/** Where scripts see volumes that have no path on the node. */
export const VOLUMES = '/volumes';

/** The name of a directory that a script has given up for deletion: see programs/data/trash.sh. */
export const TRASH = /^\.skep_trash_[0-9a-f]{12}_\d+$/;

type Variables = Readonly<Record<string, string>>;

/** What a script may change. */
interface Scope {
  /** Files and directories on the node. Each can be renamed within its `containingDirectory`. */
  readonly paths: readonly string[];
  /** Volumes that are mounted by name. */
  readonly volumes?: readonly string[];
}

/** Makes `unlink` fail. `unlinkat` with a flag is `rmdir`, which removes only empty directories. */
const NO_UNLINK = {
  defaultAction: 'SCMP_ACT_ALLOW',
  syscalls: [
    { names: ['unlink'], action: 'SCMP_ACT_ERRNO' },
    { names: ['unlinkat'], action: 'SCMP_ACT_ERRNO', args: [{ index: 2, value: 0, op: 'SCMP_CMP_EQ' }] },
  ],
};
/** Docker's own masks, which a list of masked paths replaces. */
const KERNEL_MASKS = [
  ...['acpi', 'asound', 'kcore', 'keys', 'latency_stats', 'sched_debug', 'scsi', 'timer_list', 'timer_stats'].map(
    (name) => `/proc/${name}`,
  ),
  ...['/sys/devices/virtual/powercap', '/sys/firmware'],
];
/** Each mask is a mount. More of them would add seconds to the downtime of a swap. */
const MAX_MASKS = 2_000;

/** A job without network or credentials that sees the whole node, read-only. */
export const readingJob = (script: string, variables: Variables): ScriptJob => ({
  script,
  isOffline: true,
  variables: { SKEP_HOST: HOST, SKEP_VOLUMES: VOLUMES, ...variables },
  mounts: [{ Type: 'bind', Source: '/', Target: HOST, ReadOnly: true }],
  hostConfig: { UsernsMode: 'host' },
});

/**
 * A job that can rename and copy within its scope, and cannot delete a file. A rename works only within one mount, so the
 * container mounts the directories that contain the paths, and everything else in those directories is masked.
 */
export async function renamingJob(
  context: NodeContext,
  script: string,
  { paths, volumes = [] }: Scope,
  variables: Variables,
): Promise<ScriptJob> {
  const roots = rootsOf(paths);
  const directories = directoriesLeadingTo(paths, roots);
  const listing = readingJob('list-entries.sh', { SKEP_PATHS: asLines(directories) });
  const entries = directories.length > 0 ? (await runScript(context, listing)).split('\n') : [];
  const masks = entries.filter(
    (entry) =>
      directories.includes(posix.dirname(entry)) &&
      entry.startsWith('/') &&
      // The script requests again what an earlier run could not delete.
      !TRASH.test(posix.basename(entry)) &&
      !paths.some((path) => isWithin(path, entry)),
  );
  const targetOf = (path: string): string => (path === '/' ? HOST : HOST + path);
  // Docker creates a missing directory only for `Binds`, whose syntax cannot express a colon.
  const hasColon = (path: string): boolean => path.includes(':');
  const mounts: readonly ContainerMount[] = [
    ...roots.filter(hasColon).map((Source) => ({ Type: 'bind', Source, Target: targetOf(Source) })),
    ...[...new Set(volumes)].map((name) => ({ Type: 'volume', Source: name, Target: `${VOLUMES}/${name}` })),
  ];
  return {
    script,
    variables: { SKEP_HOST: HOST, SKEP_VOLUMES: VOLUMES, ...variables },
    mounts,
    hostConfig: {
      Binds: roots.filter((path) => !hasColon(path)).map((path) => `${path}:${targetOf(path)}`),
      MaskedPaths: [...KERNEL_MASKS, ...masks.slice(0, MAX_MASKS).map(targetOf)],
      UsernsMode: 'host',
      ...(await withoutDeletion(context)),
    },
  };
}

/** The part of a HostConfig that keeps a container from deleting files. Empty if the engine has no seccomp. */
export async function withoutDeletion({ engine, signal }: NodeContext): Promise<Readonly<Record<string, unknown>>> {
  const info = await engine.call<{ SecurityOptions?: readonly string[] | null }>(
    { method: 'GET', path: '/info' },
    signal,
  );
  const hasSeccomp = info.SecurityOptions?.some((option) => option.startsWith('name=seccomp'));
  return hasSeccomp ? { SecurityOpt: ['label=disable', `seccomp=${JSON.stringify(NO_UNLINK)}`] } : {};
}

/** The directory in which entries of `path` can be renamed to and from its staged and replaced counterparts. */
const containingDirectory = (path: string): string => posix.dirname(path.replace(/\/_data$/, ''));

/** A directory inside another one gets no mount of its own, so that renames between them work. */
function rootsOf(paths: readonly string[]): readonly string[] {
  const invalid = paths.find((path) => !/^\/.*[^/]$/.test(path) || posix.normalize(path) !== path);
  if (invalid !== undefined) throw new Error(`${JSON.stringify(invalid)} is not a valid path on the node`);
  const directories = [...new Set(paths.map(containingDirectory))];
  return directories.filter((path) => !directories.some((other) => other !== path && isWithin(path, other)));
}

/** The mounted directories that have entries outside the scope. */
function directoriesLeadingTo(paths: readonly string[], roots: readonly string[]): readonly string[] {
  const ancestorsOf = (path: string): readonly string[] =>
    path === '/' ? [] : [posix.dirname(path), ...ancestorsOf(posix.dirname(path))];
  const isInAny = (parents: readonly string[], path: string) => parents.some((parent) => isWithin(path, parent));
  return [...new Set(paths.flatMap(ancestorsOf))].filter((path) => isInAny(roots, path) && !isInAny(paths, path));
}
