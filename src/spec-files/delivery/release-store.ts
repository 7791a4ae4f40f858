import type { Caller, TimedCaller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { ReadEntry } from '../../compose/project/entries.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, type Files, filesOf } from '../../model/installed/file-set.ts';
import type { GitSource } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased, type StackSource, stackSourceSchema } from '../../model/stack-source.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { encodeFile, entriesIn, filterFiles, isProjectPath, specIn } from './cluster-files.ts';
import { ConcurrentPush, type FileDestination, publishLayer } from './destination.ts';
import { gitSourceIn } from './git/source.ts';
import { cleanCommitOf } from './git/work-tree.ts';
import { rememberPush, rememberRelease } from './last-push.ts';
import { compareWithDirectory } from './parts/merge-files.ts';
import { originsFile } from './parts/origins.ts';
import { assertSopsKey } from './push.ts';
import {
  convertedReleases,
  entryIn,
  type PurgeScope,
  parseRelease,
  purgedText,
  releaseFromCopy,
  releasePath,
  releaseText,
  releaseTextsIn,
} from './releases.ts';
import { type SpecOrigin, specOriginFile, specOriginOf } from './spec-origin.ts';
import { withStoredSecrets } from './stored-secrets.ts';

/** One version of what a controller renders. Paths are those that the files would have in the local specs directory. */
export interface ControllerFiles {
  /** Null if the controller has no spec of the cluster. */
  readonly located: LocatedSpec | null;
  /** Reads the spec's other files. */
  readonly read: ReadEntry;
  /** The branch that supplies the spec. Null unless the controller follows git. */
  readonly git: GitSource | null;
  /** Null unless the spec is pushed. */
  readonly specOrigin: SpecOrigin | null;
  /** Null for a local controller. */
  readonly set: FileSet | null;
  /** The text of each stored release, by stack. It stays after the stack's entry is removed. */
  readonly releases: ReadonlyMap<string, string>;
  /**
   * The files and images that a stack runs with: its release or, while its entry lacks `released: true`, its copy in the
   * form of a release. Null if it has neither.
   */
  releaseOf(stack: string): StackSource | null;
}

interface ReleasePublication {
  readonly stack: string;
  readonly source: StackSource;
  /** The hashes of the stack's deployments until now: see `ReplacedSecret`. */
  readonly deployments?: readonly string[];
  /** The spec and its files. If omitted, the controller keeps its spec. */
  readonly project?: Files | undefined;
  /** See `SpecMerge`. */
  readonly earlier?: Readonly<Record<string, string>> | undefined;
  /**
   * How the spec in `project` relates to the specs directory. `isCommitted`: it is the file as git sees it now. `isOwn`: it
   * has no part that the controller kept. Both default to true.
   */
  readonly spec?: { readonly isCommitted: boolean; readonly isOwn: boolean };
  /** See `specOriginFile`. */
  readonly merged?: ClusterSpec | null;
}

interface Purge {
  readonly stack: string;
  readonly scope: PurgeScope;
  /** The operator. */
  readonly by: string;
}

/** Where a controller keeps the releases of one cluster. */
export interface ReleaseStore {
  /** For messages, e.g. the name of a manager. */
  readonly name: string;
  read(): Promise<ControllerFiles>;
  /**
   * Stores the release and the spec together. Resolves to `conflict`, with nothing changed, if another publication has
   * replaced `base`, which must be the result of `read`.
   */
  publish(base: ControllerFiles, publication: ReleasePublication): Promise<'published' | 'conflict'>;
  /** Permanently deletes secrets. It detects a conflict as `publish` does. */
  purge(base: ControllerFiles, purge: Purge): Promise<'purged' | 'conflict'>;
}

interface FileSetStoreOptions {
  readonly cluster: string;
  readonly destination: FileDestination;
  readonly paths: Paths;
  /** Returns more files outside of the project, given the pushed layer. Called only if a spec is sent. */
  readonly extra?: (before: Files, sent: LocatedSpec | null) => Promise<Files>;
}

/** The store of a controller on the managers, or on its own instance. */
export function fileSetReleaseStore(options: FileSetStoreOptions, caller: Caller & TimedCaller): ReleaseStore {
  const { cluster, destination, paths, extra } = options;

  async function read(): Promise<ControllerFiles> {
    const set = await destination.read();
    if (!set?.pushed)
      throw new CliError(
        `The installation is incomplete, or its files were deleted. To repair it: ${SKEP.install(cluster)}`,
      );
    const { pushed } = set;
    const files = filesOf(set);
    const located = specIn(files, cluster, paths.specs);
    const entries = entriesIn(files, paths.specs);
    const git = gitSourceIn(pushed.files);
    const origin = specOriginOf(pushed);
    const releases = releaseTextsIn(files);
    function releaseOf(stack: string): StackSource | null {
      const entry = entryIn(located, stack);
      const text = releases.get(stack);
      if (!located || !entry || isReleased(entry)) return text === undefined ? null : parseRelease(stack, text, entry);
      const copy = releaseFromCopy(located, entry, entries, origin);
      return copy && withStoredSecrets(copy, parseJson(stackSourceSchema, text ?? ''));
    }
    return { located, read: entries, git, specOrigin: git ? null : origin, set, releases, releaseOf };
  }

  async function publish(base: ControllerFiles, publication: ReleasePublication) {
    const { stack, source, deployments, project, spec, earlier, merged } = publication;
    const { set } = base;
    if (!set?.pushed) throw new Error('the base was not read from this store');
    if (project && base.git) throw new Error('the spec of a controller that follows git is never sent');
    const before = set.pushed.files;
    const next = project ? specIn(project, cluster, paths.specs) : base.located;
    const others = filterFiles(before, (path) => !project || !isProjectPath(path));
    const converted = project && next ? convertedReleases(set, next) : {};
    const stored = copyTextOf(base, stack) ?? base.releases.get(stack);
    const layer = {
      ...others,
      ...(project && (await extra?.(before, next))),
      ...project,
      ...converted,
      [releasePath(stack)]: encodeFile(releaseText(source, entryIn(next, stack), stored, deployments)),
    };
    assertSopsKey(layer);
    const by = source.releasedBy;
    const release = { stack, at: source.releasedAt, repository: source.origin.repository };
    const origins = base.git
      ? {}
      : await originsFile({ cluster, pushed: set.pushed, layer, by, earlier, release }, paths, caller);
    const files = {
      ...layer,
      ...origins,
      ...specOriginFile(set.pushed, layer, base.located?.document.spec ?? null, merged),
    };
    // The layer's commit stays that of the spec, against which the next push is checked.
    const commit = !project
      ? set.pushed.commit
      : spec?.isCommitted === false
        ? null
        : await cleanCommitOf(paths.specs, caller);
    try {
      const head = await publishLayer(destination, cluster, {
        layer: 'pushed',
        files,
        commit,
        by,
        base: set.pushed.digest,
      });
      if (project && next) {
        const { own } = compareWithDirectory(project, next, spec?.isOwn !== false, paths);
        await rememberPush(cluster, { files, own, head }, paths);
      }
      await rememberRelease(cluster, head, paths);
      return 'published';
    } catch (error) {
      if (error instanceof ConcurrentPush) return 'conflict';
      throw error;
    }
  }

  async function purge({ set, releases }: ControllerFiles, { stack, scope, by }: Purge) {
    if (!set?.pushed) throw new Error('the base was not read from this store');
    const { files: before, commit, digest } = set.pushed;
    const text = purgedText(releases.get(stack), scope);
    const layer = {
      ...filterFiles(before, (path) => path !== releasePath(stack)),
      ...(text !== null && { [releasePath(stack)]: encodeFile(text) }),
    };
    const files = { ...layer, ...specOriginFile(set.pushed, layer, null) };
    try {
      await publishLayer(destination, cluster, { layer: 'pushed', files, commit, by, base: digest });
      return 'purged';
    } catch (error) {
      if (error instanceof ConcurrentPush) return 'conflict';
      throw error;
    }
  }

  return { name: destination.name, read, publish, purge };
}

/** The copy that a stack runs with until its first release, whose secrets that release replaces. */
function copyTextOf({ located, releaseOf }: ControllerFiles, stack: string): string | undefined {
  const entry = entryIn(located, stack);
  const copy = entry && !isReleased(entry) && releaseOf(stack);
  return copy ? JSON.stringify(copy) : undefined;
}
