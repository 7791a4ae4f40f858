import type { Suspicion } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Source } from '../../model/record.ts';
import type { SourceView } from './source-view.ts';

/** A location in the specs directory that declares a cluster name. */
export interface NameDeclaration {
  readonly name: ClusterName;
  readonly path: string;
  readonly line: number;
}

/** A cluster that a controller of this owner accepted, with the location of its spec at the time. */
export interface AcceptedSpec extends Source {
  readonly name: ClusterName;
}

/** A cluster whose spec is missing, with the evidence that may explain why. */
export interface MissingSpec {
  readonly accepted: AcceptedSpec;
  /** Where the spec was last seen. If this leader never saw it, the path on the record. */
  readonly path: string;
  /** The commit that was checked out at the time, or null if there was none. */
  readonly commit: string | null;
  /** All names in that file at the time. Null if this leader never saw the file. */
  readonly siblings: ReadonlySet<ClusterName> | null;
  readonly view: SourceView;
  /** Every name declared in the listing, with its location. */
  readonly claims: readonly NameDeclaration[];
  /** Ancestor directories of `path` that now contain no spec → number of specs that went missing there. */
  readonly emptied: ReadonlyMap<string, number>;
  /** Directories in which specs were last seen: path → directory ID. */
  readonly folders: ReadonlyMap<string, string>;
  readonly isAccepted: (name: ClusterName) => boolean;
  /** Returns why the git history does not show the spec's removal. Null if it does, or git cannot tell. */
  readonly checkHistory: () => Promise<string | null>;
}

type Reason = (missing: MissingSpec) => Suspicion | null | Promise<Suspicion | null>;

const RESTORE_SPEC_ADVICE = 'restore the cluster spec';

/**
 * Explanations for a missing spec other than deliberate removal. An absence counts as a removal only if none applies.
 * They are checked in order, and the first match is reported.
 */
const REASONS: Readonly<Record<string, Reason>> = {
  'the specs directory is missing': ({ view }) => {
    if (!view.vanished) return null;
    // git removes a directory together with its last file. An operator who confirms the cluster by name knows which
    // case this is.
    return { why: 'the specs directory itself is missing', cure: 'restore the directory (is a mount missing?)' };
  },

  'its file or directory cannot be read': ({ path, accepted, view }) => {
    const unreadablePath = [
      ...new Set([...ancestorDirectories(path), path, ...ancestorDirectories(accepted.path), accepted.path]),
    ].find((candidate) => view.unreadable.has(candidate));
    if (unreadablePath === undefined) return null;
    // A directory may contain other specs, so do not suggest removing it.
    const isSpecFile = unreadablePath === path || unreadablePath === accepted.path;
    const remediation = isSpecFile ? `fix that error, or remove ${unreadablePath}` : 'fix that error';
    return {
      why: `${describeDirectory(unreadablePath)}: ${view.unreadable.get(unreadablePath)}`,
      cure: remediation,
      isBlind: true,
    };
  },

  'the checked-out commit does not descend from the last one that had its spec': async ({ checkHistory }) => {
    const reason = await checkHistory();
    return reason === null ? null : { why: reason, cure: 'check out a commit that contains the cluster spec' };
  },

  'a directory that declared several clusters was emptied': ({ path, emptied }) => {
    const directory = ancestorDirectories(path).find((ancestor) => (emptied.get(ancestor) ?? 0) > 1);
    if (directory === undefined) return null;
    return {
      why: `${describeDirectory(directory)} is empty, and ${emptied.get(directory)} clusters had their specs there`,
      cure: RESTORE_SPEC_ADVICE,
    };
  },

  'its directory was replaced by an empty one, possibly because a mount is missing': ({ path, commit, ...missing }) => {
    const { accepted, view, emptied, folders } = missing;
    // Checking out another commit creates new directories, but never empty ones. If the git directory is gone too, it
    // may have been inside the missing directory.
    const isOtherCommit = view.commit !== null && view.commit !== commit && view.commit !== accepted.commit;
    const directory = ancestorDirectories(path).find((ancestor) => {
      const previousId = folders.get(ancestor);
      const current = view.folders.get(ancestor);
      return (
        emptied.has(ancestor) &&
        previousId !== undefined &&
        current !== undefined &&
        previousId !== current.id &&
        (!isOtherCommit || current.isEmpty)
      );
    });
    if (directory === undefined) return null;
    const reason = `${describeDirectory(directory)} is empty, and is not the directory that contained the spec`;
    return { why: reason, cure: 'restore that directory (is a mount missing?)' };
  },

  'its file exists but declares nothing': ({ path, view }) => {
    const file = view.files.get(path);
    if (!file || file.documents.some(({ kind }) => kind !== 'other')) return null;
    const problem =
      file.documents.length > 0 ? 'contains something other than a ClusterSpec' : 'exists but contains no cluster spec';
    return { why: `${path} ${problem}`, cure: `${RESTORE_SPEC_ADVICE}, or remove the file` };
  },

  'its file still mentions its name': ({ path, accepted, view }) =>
    view.files.get(path)?.mentions?.includes(accepted.name)
      ? {
          why: `${path} still mentions the cluster, in a comment or as something else`,
          cure: `${RESTORE_SPEC_ADVICE}, or remove that mention too`,
        }
      : null,

  'its spec was renamed': (missing) => {
    const name = renamedTo(missing);
    if (name === null) return null;
    const reason = `a spec named ${name} appeared at ${missing.accepted.path}: a cluster cannot be renamed`;
    return { why: reason, cure: RESTORE_SPEC_ADVICE };
  },

  'its spec may be in a file with errors': ({ view }) => {
    const [file] = view.suspectPaths;
    if (file === undefined) return null;
    return { why: `the cluster spec is missing, and may be in ${file}, which has errors`, cure: `correct ${file}` };
  },
};

/** Returns why the absence may not be a deliberate removal, or null if nothing else explains it. */
export async function explainAbsence(missing: MissingSpec): Promise<Suspicion | null> {
  for (const check of Object.values(REASONS)) {
    const suspicion = await check(missing);
    if (suspicion !== null) return suspicion;
  }
  return null;
}

/** The ancestor directories of a file, outermost first: `.`, `a`, `a/b` for `a/b/c.yaml`. */
export function ancestorDirectories(path: string): readonly string[] {
  const parts = path.split('/').slice(0, -1);
  return ['.', ...parts.map((_, i) => parts.slice(0, i + 1).join('/'))];
}

const describeDirectory = (directory: string): string => (directory === '.' ? 'the specs directory' : directory);

/**
 * Returns the new name of a renamed spec: a name that was not in the file when the missing spec was last seen there.
 * A leader that never saw the spec has only the records, and the previous leader may already have accepted the new
 * name. In that case, a spec that starts on the same line counts as the renamed one.
 */
function renamedTo({ path, siblings, accepted, claims, isAccepted }: MissingSpec): ClusterName | null {
  const claimsInFile = claims.filter((claim) => claim.path === path);
  if (siblings) return claimsInFile.find(({ name }) => !siblings.has(name))?.name ?? null;
  return claimsInFile.find(({ name, line }) => !isAccepted(name) || line === accepted.line)?.name ?? null;
}
