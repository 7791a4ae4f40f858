import { withoutComposeFiles } from '../../model/cluster-spec/compose-files.ts';
import type { ParsedFile } from '../../model/cluster-spec/parse.ts';
import { type Desired, expand } from '../../model/desired.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Source } from '../../model/record.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import type { ListedVersion } from './listed-version.ts';
import type { WalkedDirectory } from './walk-tree.ts';

/** One listing of the specs directory. A name is in at most one of the first three maps. */
export interface SourceView {
  readonly documents: ReadonlyMap<ClusterName, Desired>;
  /** Invalid specs whose name could be read. */
  readonly brokenNames: ReadonlyMap<ClusterName, readonly SpecValidationError[]>;
  /** Names declared by more than one spec. */
  readonly conflicts: ReadonlyMap<ClusterName, readonly Source[]>;
  /** All validation errors, by file or directory. Paths are relative; `.` is the specs directory itself. */
  readonly fileErrors: ReadonlyMap<string, readonly SpecValidationError[]>;
  /** File or directory → why it could not be read. All of these are in `fileComplaints` too. */
  readonly unreadable: ReadonlyMap<string, string>;
  /** Files and directories whose errors may hide a spec. Excludes files that are clearly something else. */
  readonly suspectPaths: ReadonlySet<string>;
  /** Every file that was read, by path. */
  readonly files: ReadonlyMap<string, ParsedFile>;
  readonly folders: ReadonlyMap<string, WalkedDirectory>;
  /** True if nothing changed while the directory was read. */
  readonly steady: boolean;
  /** True if the listing is steady and no error may hide a spec. */
  readonly complete: boolean;
  /** True if the directory itself is missing. Nothing else is known then. */
  readonly vanished: boolean;
  /** Wall time at which the listing started, in ms since the epoch. */
  readonly listedAt: number;
  /** The same moment on the monotonic clock. */
  readonly listedMono: number;
  /** The checked-out git commit, or null if unknown. */
  readonly commit: string | null;
  /** Omitted if there is no directory. */
  readonly version?: ListedVersion;
}

export interface ListedFile {
  readonly path: string;
  readonly parsed: ParsedFile;
}

export interface DirectoryListing
  extends Pick<SourceView, 'folders' | 'steady' | 'vanished' | 'listedAt' | 'listedMono' | 'commit' | 'version'> {
  readonly files: readonly ListedFile[];
  /** Path → why it could not be read. */
  readonly readErrors: ReadonlyMap<string, string>;
}

interface Claim {
  readonly source: Source;
  readonly document: ParsedFile['documents'][number];
}

export function foldListing(rawListing: DirectoryListing): SourceView {
  const listing = { ...rawListing, files: withoutCompose(rawListing.files) };
  const claims = new Map<ClusterName, Claim[]>();
  const fileErrors = new Map<string, readonly SpecValidationError[]>();
  for (const [path, message] of listing.readErrors) fileErrors.set(path, [{ path, line: 1, column: 1, message }]);
  const suspectPaths = new Set(listing.readErrors.keys());
  for (const { path, parsed } of listing.files) {
    const errors = [...parsed.errors, ...parsed.documents.flatMap((document) => document.errors)];
    if (errors.length > 0) fileErrors.set(path, errors);
    if (parsed.errors.length > 0 || parsed.documents.some(({ kind }) => kind === 'unsure')) suspectPaths.add(path);
    for (const document of parsed.documents) {
      if (document.name === null) continue;
      const claim = { source: { path, line: document.line, commit: listing.commit }, document };
      claims.set(document.name, [...(claims.get(document.name) ?? []), claim]);
    }
  }
  const documents = new Map<ClusterName, Desired>();
  const brokenNames = new Map<ClusterName, readonly SpecValidationError[]>();
  const conflicts = new Map<ClusterName, readonly Source[]>();
  for (const [name, [claim, ...others]] of claims) {
    if (!claim) continue;
    const { source, document } = claim;
    if (others.length > 0) conflicts.set(name, [source, ...others.map((other) => other.source)]);
    else if (document.spec && document.errors.length === 0) documents.set(name, desiredOf(document, source));
    else brokenNames.set(name, document.errors);
  }
  const { files, readErrors: unreadable, ...rest } = listing;
  return {
    ...rest,
    documents,
    brokenNames,
    conflicts,
    fileErrors,
    unreadable,
    suspectPaths,
    files: new Map(files.map(({ path, parsed }) => [path, parsed])),
    complete: listing.steady && !listing.vanished && suspectPaths.size === 0,
  };
}

const withoutCompose = (files: readonly ListedFile[]): readonly ListedFile[] =>
  withoutComposeFiles(
    files,
    ({ path, parsed }) => ({ path, documents: parsed.documents }),
    (file, documents) => ({ ...file, parsed: { ...file.parsed, documents } }),
  );

/**
 * Caches the expanded form of each parsed spec, keyed by object identity. The parser returns the same object for an
 * unchanged file.
 */
const expansionCache = new WeakMap<object, Desired>();

function desiredOf(document: Claim['document'], source: Source): Desired {
  const cached = expansionCache.get(document);
  if (cached && cached.source.commit === source.commit && cached.source.path === source.path) return cached;
  if (!document.spec) throw new Error('a valid document must have a spec');
  const desired = expand(document.spec, source);
  const merged = { ...desired, warnings: [...new Set([...document.warnings, ...desired.warnings])] };
  expansionCache.set(document, merged);
  return merged;
}
