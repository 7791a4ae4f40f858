import { basename, join, posix, relative, sep } from 'node:path';
import { sha256 } from '../../model/hash.ts';
import { isWithin, type ReadEntry } from '../project/entries.ts';
import type { ComposeMount } from '../project/schema.ts';
import { isSopsEncrypted } from '../sops.ts';
import { compact, labelsOf, type ServiceContext, subjectOf, type Translation } from './translation.ts';

/** Delivers files to the nodes as configs and secrets: the declared ones, and those that relative binds mount. Pure. */

type Kind = 'configs' | 'secrets';
export type FileReferences = Readonly<Record<Kind, object[]>>;

/** Every config is part of the swarm's state, which each manager holds in memory. */
const MAX_FILES_PER_DIRECTORY = 100;
const MAX_CONTENT_BYTES = 5 * 1024 * 1024;
const MAX_DIRECTORY_DEPTH = 16;
const SKIPPED_NAME =
  /^(\.git.*|\.skep-copied(\.private)?\.json|\.skep-probes\.json|\.skep-staging|\.DS_Store|__pycache__)$/;
/** Keeps a directory that has no other file. */
const MARKER = '.gitkeep';
/** Docker refuses an empty config, but not a template that expands to nothing. */
const EMPTY_TEMPLATE = Buffer.from('{{/**/}}');

export const isSqliteDatabase = (bytes: Buffer): boolean => bytes.toString('latin1', 0, 16) === 'SQLite format 3\0';

const CONFIG_DIRECTORY =
  /^\/etc\/(nginx|caddy|mysql|prometheus|grafana\/provisioning)(\/|$)|^\/docker-entrypoint[^/]*\.d(\/|$)|\/conf\.d\/?$/;
const CONFIG_FILE = /\/Caddyfile$|\.(conf|cnf|template|sql|sh)$|^(\/usr\/local)?\/etc\/.*\.(ya?ml|toml|ini)$/;

/** Whether the mount point is one that servers only read. Redis Sentinel rewrites its configuration. */
const isConfiguration = (target: string, isDirectory: boolean): boolean =>
  CONFIG_DIRECTORY.test(target) || (!isDirectory && CONFIG_FILE.test(target) && !target.includes('sentinel'));

export const hasPrivateKey = (bytes: Buffer): boolean =>
  /-----BEGIN [A-Z ]*PRIVATE KEY|AGE-SECRET-KEY-1/.test(bytes.toString('latin1'));
/** `prod.env` and `.env.production`, but not the samples that projects publish. */
export const isEnvFileName = (path: string): boolean =>
  /\.env$|^\.env\.(?!(example|sample|template|dist)$)/.test(basename(path));
/** Pushed files have no modes, so the content decides. */
const isProgram = (bytes: Buffer): boolean => /^(#!|\x7fELF)/.test(bytes.toString('latin1', 0, 4));

/** The path as a Compose file in the project's directory would write it, which is the same on every computer. */
export function projectPathOf(path: string, { project }: Pick<Translation, 'project'>): string {
  const text = relative(project.directory, path).split(sep).join('/');
  return /^\.\.(\/|$)/.test(text) ? text : `./${text}`;
}

/** @param path null if `bytes` are not from a file */
function sourceOf(kind: Kind, key: string, path: string | null, bytes: Buffer, { generated }: Translation): object {
  if (path !== null && bytes.length > 0) return { file: path };
  const file = `generated:${kind}/${key}`;
  generated.set(file, bytes.length > 0 ? bytes : EMPTY_TEMPLATE);
  return { file, ...(bytes.length === 0 && { template_driver: 'golang' }) };
}

/** For keys that the content does not show: encrypted ones, and the key file of MongoDB. */
const KEY_NAME = /\.key$|key-?file$|^id_(rsa|ecdsa|ed25519)$/i;

/**
 * PostgreSQL, MongoDB and ssh refuse a key that others may read. Returns the fields of the file's reference that keep it
 * private, or nothing if it is not a key, or its reader is unknown.
 * @param shown the file's path in the project
 */
function keyAccessOf(
  shown: string,
  bytes: Buffer,
  [field, word]: readonly [field: string, word: string],
  { service, translation, warn }: ServiceContext,
): { readonly mode: number; readonly uid: string; readonly gid?: string } | undefined {
  if (isProgram(bytes) || !(hasPrivateKey(bytes) || KEY_NAME.test(basename(shown)))) return undefined;
  const [, uid, gid] = /^(\d+)(?::(\d+)|:.*)?$/.exec(service.user ?? '') ?? [];
  if (uid !== undefined && translation.edition >= 2) return { mode: 0o600, uid, ...(gid !== undefined && { gid }) };
  const remedy = translation.edition >= 2 ? 'give the service a numeric user, or ' : '';
  const problem = 'a key gets mode 0444, which PostgreSQL, MongoDB and ssh refuse';
  warn(field, `${problem}: ${remedy}list it under the service's secrets with uid and mode`, word, shown);
  return undefined;
}

export function declaredFilesOf(context: ServiceContext): FileReferences {
  const { service, translation, refuse } = context;
  const referencesOf = (kind: Kind) =>
    (service[kind] ?? []).map(({ source = '', mode, ...reference }) => {
      if (!translation.project[kind].has(source))
        refuse(
          kind,
          `${kind.slice(0, -1)} ${source} is not declared under the top-level ${kind}: add it there`,
          source,
        );
      const bytes = declareFile(kind, source, translation);
      const path = translation.project[kind].get(source)?.value.file;
      const isDefault = bytes && path && (mode ?? reference.uid ?? reference.gid) === undefined;
      const access = isDefault && keyAccessOf(projectPathOf(path, translation), bytes, [kind, source], context);
      return compact({
        source,
        ...reference,
        mode: mode ?? (bytes && isProgram(bytes) ? 0o555 : undefined),
        ...access,
      });
    });
  return { configs: referencesOf('configs'), secrets: referencesOf('secrets') };
}

/** Returns the content, if it is from a file. */
function declareFile(kind: Kind, key: string, translation: Translation): Buffer | null {
  const item = translation.project[kind].get(key);
  if (!item) return null;
  const { name, external, labels, file, environment, ...rest } = item.value;
  const { content, ...options } = { content: undefined, ...rest };
  const { refuse, locate } = subjectOf(translation, kind, key);
  const declare = (fields: object): null => {
    translation.sections[kind].set(key, compact(fields));
    return null;
  };
  if (external) return declare({ name: name ?? key, external });
  // Under Compose, `name` means nothing here. In a swarm, it would keep a changed file from being deployed.
  const common = { ...options, labels: labelsOf(labels) };
  if ('driver' in options) return declare({ ...common, name });
  if ([file, environment, content].filter((source) => source !== undefined).length !== 1)
    refuse('', `it needs exactly one of file, ${kind === 'configs' ? 'content, ' : ''}environment and external`);
  const fromVariable =
    environment !== undefined && Object.hasOwn(item.values, environment) ? item.values[environment] : undefined;
  if (environment !== undefined && fromVariable === undefined && translation.reader.encrypted.size === 0)
    refuse(
      'environment',
      `the variable ${environment} is not set in the stack's env file: ${translation.project.variableAdvice}`,
    );
  const bytes =
    file === undefined
      ? null
      : translation.reader.file(file, kind === 'secrets' ? 'secret' : 'content', locate('file'));
  declare({
    ...common,
    ...sourceOf(kind, key, file ?? null, bytes ?? Buffer.from(content ?? fromVariable ?? ''), translation),
  });
  return bytes;
}

/**
 * Adds the files of a relative bind to `references`. Returns true for a directory.
 * @param otherTargets the service's other mount points, which hide the files below them
 */
export function bindContent(
  { source = '', target, read_only: isReadOnly }: ComposeMount,
  otherTargets: readonly string[],
  references: FileReferences,
  context: ServiceContext,
): boolean {
  const { translation, refuse, warn, locate } = context;
  const { reader } = translation;
  const shown = projectPathOf(source, translation);
  const asData = `deploy with --data ${shown}, which lists it under data in the stack's entry`;
  const entry = reader.entry(source);
  const isDirectory = entry.kind === 'directory';
  const paths = isDirectory ? filesUnder(source, reader.entry) : [source];
  const reject = (message: string): false => {
    refuse('volumes', message, target);
    return false;
  };
  if (paths === null && isWithin(source, translation.project.directory))
    return reject(
      `${shown} is the whole project: copy the files that the service needs into its image, and remove the mount in compose.skep.yaml with "volumes: !override []", or deploy a production file with --file`,
    );
  if (paths === null)
    return reject(
      `${shown} has more than ${MAX_FILES_PER_DIRECTORY} files: put them in an image, or if they are data, ${asData}`,
    );
  // Neither git nor skep push carries an empty directory. A missing one may be the output of a skipped build step.
  const isEmpty = paths.length === 0;
  if (entry.kind === 'missing' || (isEmpty && !(isReadOnly && reader.entry(join(source, MARKER)).kind === 'file'))) {
    if (!isDirectory) reader.files.set(source, { role: 'content', bytes: null });
    const asEmpty = isReadOnly ? `if it is an empty directory, create ${shown}/${MARKER}; ` : '';
    return reject(
      `${shown} ${isDirectory ? 'has no files' : 'does not exist'}: add it; ${asEmpty}if it is a data directory, ${asData}`,
    );
  }
  if (isEmpty) {
    reader.file(join(source, MARKER), 'content', locate('volumes', target));
    warn('volumes', 'the directory has no files, so the service sees an empty one', target, shown);
  }
  const onVolume = 'mount a volume on its directory instead, or add :ro';
  if (entry.kind === 'file' && entry.bytes.length === 0 && !isReadOnly)
    return reject(`${shown} is empty and writable, so the service stores data in it: ${onVolume}`);
  if (entry.kind === 'file' && isSqliteDatabase(entry.bytes) && !isReadOnly) {
    const message = `${shown} is a SQLite database, and the service could not write to it: ${onVolume}`;
    (translation.edition >= 2 ? refuse : warn)('volumes', message, target);
  } else if (!isReadOnly && !isConfiguration(target, isDirectory)) {
    const remedy = isDirectory ? 'name it with --data' : 'mount a volume on its directory instead';
    const message = `a ${entry.kind} of the project is mounted read-only: add :ro, or if the service writes to it, ${remedy}`;
    warn('volumes', message, target, shown);
  }
  const nested = otherTargets.filter((other) => other !== target && isWithin(target, other));
  const markers = emptyDirectoriesUnder(source, reader.entry).flatMap((directory) => {
    const marker = join(directory, MARKER);
    if (reader.entry(marker).kind === 'file') return marker;
    warn(
      'volumes',
      `the empty directory ${projectPathOf(directory, translation)} does not reach the nodes: add .gitkeep to it`,
      target,
    );
    return [];
  });
  for (const path of [...paths, ...markers]) {
    const fileTarget = posix.join(target, relative(source, path).split(sep).join('/'));
    if (nested.some((other) => isWithin(other, fileTarget))) continue;
    const found = reader.entry(path);
    if (found.kind === 'refused' && found.isTooLarge && isDirectory && !isReadOnly) {
      reader.files.set(path, { role: 'content', bytes: null });
      const large = `${projectPathOf(path, translation)} ${found.reason}`;
      return reject(`${large}: put the files in an image, or if they are data, ${asData}`);
    }
    const isSecret =
      found.kind === 'file' && (isEnvFileName(path) || isSopsEncrypted(found.bytes) || hasPrivateKey(found.bytes));
    const bytes = reader.file(path, isSecret ? 'secret' : 'content', locate('volumes', target));
    if (bytes === null) continue;
    if (found.kind === 'file' && found.isExecutable && !isProgram(bytes) && /\.(sh|bash|py)$/.test(path))
      warn('volumes', 'a script that does not start with #! is not executable on the nodes', target);
    const kind = isSecret ? 'secrets' : 'configs';
    // The digest comes first, because Docker's limit on names cuts off the end.
    const key = `${sha256(projectPathOf(path, translation)).slice(0, 8)}-${basename(path).replace(/[^\w.-]/g, '_')}`;
    translation.sections[kind].set(key, sourceOf(kind, key, path, bytes, translation));
    const access = keyAccessOf(projectPathOf(path, translation), bytes, ['volumes', target], context);
    references[kind].push({ source: key, target: fileTarget, mode: isProgram(bytes) ? 0o555 : 0o444, ...access });
  }
  const total = [...reader.files.values()].reduce(
    (sum, { role, bytes }) => sum + (role === 'content' ? (bytes?.length ?? 0) : 0),
    0,
  );
  if (total > MAX_CONTENT_BYTES) reject('the files that the stack mounts exceed 5 MiB: put them in an image');
  return isDirectory;
}

/** Null if there are too many. Symbolic links may form a cycle, so directories count too. */
export function filesUnder(root: string, read: ReadEntry): readonly string[] | null {
  const files: string[] = [];
  let visits = 0;
  function visit(path: string, depth: number): boolean {
    const entry = read(path);
    visits += 1;
    if (entry.kind !== 'directory') return files.push(path) <= MAX_FILES_PER_DIRECTORY;
    if (depth > MAX_DIRECTORY_DEPTH || visits > 10 * MAX_FILES_PER_DIRECTORY) return false;
    return entry.names.every((name) => SKIPPED_NAME.test(name) || visit(join(path, name), depth + 1));
  }
  return visit(root, 0) ? files : null;
}

/** The subdirectories that have nothing to deliver. Call `filesUnder` first, which bounds the search. */
function emptyDirectoriesUnder(root: string, read: ReadEntry, isRoot = true): readonly string[] {
  const entry = read(root);
  if (entry.kind !== 'directory') return [];
  const names = entry.names.filter((name) => !SKIPPED_NAME.test(name));
  if (names.length === 0) return isRoot ? [] : [root];
  return names.flatMap((name) => emptyDirectoriesUnder(join(root, name), read, false));
}
