import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import process from 'node:process';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { badInput, CliError } from '../../base/exit.ts';
import { lastLine } from '../../base/tail.ts';
import { membersOf, packRelease } from './pack-release.ts';

/** A release of skep for one kind of server. */
export interface SkepRelease {
  /** `VERSION-DIGEST`, the name of its directory on a manager. The same content always has the same ID. */
  readonly id: string;
  readonly version: string;
  /** Packs the release on first use, because a repeated installation may have nothing to upload. */
  archive(): Promise<{ readonly path: string; readonly sha256: string }>;
}

export interface ReleaseRequest {
  /** E.g. `linux-x64`. */
  readonly target: string;
  /** The values of `--archive`, absolute. */
  readonly archives: readonly string[];
  /** A temporary directory, which the caller removes. */
  readonly work: string;
  readonly onProgress: (text: string) => void;
  readonly signal: AbortSignal;
}

/** The directory with this skep's package.json. */
export const OWN_ROOT = resolve(fileURLToPath(new URL('../../../', import.meta.url)));
export const OWN_TARGET = `${process.platform}-${process.arch}`;

/** The top level of a release. An installation directory may also have the user's own files, which must not be sent. */
const ENTRIES = 'LICENSE LICENSE.node bin dist docs manifests node node_modules package.json programs skep'.split(' ');

const run = promisify(execFile);
const detailOf = (error: unknown): string => {
  const { stderr = '', message } = error as Error & { readonly stderr?: string };
  return lastLine(stderr) || lastLine(message);
};

const STAGE_SCRIPT = 'build/stage-release.mjs';
const isReleaseFor = (target: string, root: string): boolean => target === OWN_TARGET && existsSync(join(root, 'node'));
const archiveFor = (target: string, archives: readonly string[]): string | undefined =>
  archives.find((path) => basename(path).includes(target));
const archiveAdvice = (target: string): string =>
  `Pass --archive skep-VERSION-${target}.tgz. To build it, run npm run release in a clone of skep on Linux.`;

/** Why `findRelease` has no release for this kind of server. Null if it has a source for one. */
export function whyNoRelease(target: string, archives: readonly string[], root = OWN_ROOT): string | null {
  if (archives.length > 0)
    return archiveFor(target, archives) ? null : `The managers need ${target}, but no --archive has that in its name.`;
  if (isReleaseFor(target, root) || existsSync(join(root, STAGE_SCRIPT))) return null;
  return `The managers need ${target}, but this skep is for ${OWN_TARGET}. ${archiveAdvice(target)}`;
}

/**
 * Finds the release to install: the archive that the operator named, this skep itself if it is a release for the same
 * system, or one that is assembled from this clone or npm package.
 */
export async function findRelease(request: ReleaseRequest, root = OWN_ROOT): Promise<SkepRelease> {
  const { target, archives, work, signal } = request;
  const problem = whyNoRelease(target, archives, root);
  if (problem !== null) throw badInput(problem);
  const archive = archiveFor(target, archives);
  if (archive !== undefined) return releaseInArchive(archive, signal);
  const directory = join(work, target);
  await mkdir(directory, { recursive: true });
  if (isReleaseFor(target, root)) return releaseInDirectory(root, directory, signal);
  request.onProgress(
    `Downloading Node.js and SQLite for ${target} with npm. This takes about a minute, without further output.`,
  );
  await run(process.execPath, [join(root, STAGE_SCRIPT), target, directory], { signal }).catch((error) => {
    signal.throwIfAborted();
    throw new CliError(`Cannot assemble a release for ${target}: ${detailOf(error)}\n${archiveAdvice(target)}`);
  });
  return releaseInDirectory(join(directory, 'skep'), directory, signal);
}

async function releaseInArchive(path: string, signal: AbortSignal): Promise<SkepRelease> {
  const version = await run('tar', ['-xOf', path, 'skep/package.json'], { signal })
    .then(({ stdout }) => versionIn(stdout))
    .catch((error) => {
      signal.throwIfAborted();
      throw badInput(`${path} is not a release of skep: ${detailOf(error)}`);
    });
  const sha256 = await sha256Of(path);
  return { id: `${version}-${sha256.slice(0, 12)}`, version, archive: async () => ({ path, sha256 }) };
}

/** @param id defaults to one that is computed from the content */
export async function releaseInDirectory(
  directory: string,
  work: string,
  signal: AbortSignal,
  id?: string,
): Promise<SkepRelease> {
  const version = versionIn(await readFile(join(directory, 'package.json'), 'utf8'));
  let packed: ReturnType<SkepRelease['archive']> | null = null;
  async function pack(): ReturnType<SkepRelease['archive']> {
    const path = join(work, 'release.tgz');
    await packRelease(directory, ENTRIES, path, signal).catch((error) => {
      signal.throwIfAborted();
      throw new CliError(`Cannot pack ${directory}: ${detailOf(error)}`);
    });
    return { path, sha256: await sha256Of(path) };
  }
  return {
    id: id ?? `${version}-${(await digestOf(directory)).slice(0, 12)}`,
    version,
    archive() {
      packed ??= pack();
      return packed;
    },
  };
}

/** The version becomes part of a path on the managers. */
function versionIn(manifest: string): string {
  const { version } = JSON.parse(manifest) as { readonly version?: unknown };
  if (typeof version !== 'string' || !/^\d+\.\d+\.\d+[\w.+-]*$/.test(version)) throw new Error('it has no version');
  return version;
}

/** Depends only on the paths and contents of the files, unlike the checksum of an archive. */
async function digestOf(directory: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const { entry, content } of membersOf(directory, ENTRIES))
    if (content) hash.update(`${entry}\0${content.length}\0`).update(content);
  return hash.digest('hex');
}

async function sha256Of(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return hash.digest('hex');
}

/** The version in a release's ID. */
export const versionOfRelease = (id: string): string => id.replace(/-[0-9a-f]{12}$/, '');
