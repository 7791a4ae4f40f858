import { basename, relative } from 'node:path';
import { decodeText, isText } from '../../base/text-file.ts';
import { type ComposeDialect, EnvFileError, readEnvFile } from '../env-file.ts';
import { isSopsEncrypted } from '../sops.ts';
import { type FileEntry, type ReadEntry, whyNoFile } from './entries.ts';

/** Reads the files of one project, and collects what it read and all errors and warnings. Pure. */

export type Values = Readonly<Record<string, string>>;

export interface UsedFile {
  /** `content` becomes a config, and `secret` a secret. */
  readonly role: 'compose' | 'env' | 'content' | 'secret';
  /** Null if a file that the project needs cannot be read. */
  readonly bytes: Buffer | null;
}

export interface ReaderOptions {
  /** The directory to which paths in messages are relative. */
  readonly directory: string;
  readonly read: ReadEntry;
  /** The plain content of encrypted env files, by path. */
  readonly decrypted?: ReadonlyMap<string, Buffer>;
}

/** For a file that is too large to read. */
const SIZE_ADVICE: Readonly<Record<UsedFile['role'], string>> = {
  compose: 'split it into several files',
  env: 'split it into several files',
  content:
    'copy it into the image, or put it on the nodes and bind its absolute path. To replace a mount, list the volumes under "volumes: !override" in compose.skep.yaml',
  secret: 'put it on the nodes, and bind its absolute path',
};

function adviceFor(entry: Exclude<FileEntry, { readonly kind: 'file' }>, role: UsedFile['role']): string {
  if (entry.kind === 'missing') return 'create it, or correct the path';
  if (entry.kind === 'directory') return 'replace it with the file, or correct the path';
  return entry.isTooLarge ? SIZE_ADVICE[role] : 'put a readable copy into the project, and name that';
}

export type Reader = ReturnType<typeof createReader>;

/** What a reader has collected. */
interface ReaderState {
  readonly entries: ReadonlyMap<string, FileEntry>;
  readonly files: ReadonlyMap<string, UsedFile>;
  readonly errors: ReadonlySet<string>;
  readonly warnings: ReadonlySet<string>;
}

/** @param start a reader whose results this one starts with, and which it leaves unchanged */
export function createReader({ directory, read, decrypted }: ReaderOptions, start?: ReaderState) {
  const entries = new Map(start?.entries);
  const files = new Map(start?.files);
  const errors = new Set(start?.errors);
  const warnings = new Set(start?.warnings);
  /** Encrypted env files that are not in `decrypted`. Each was read as if it were empty. */
  const encrypted = new Set<string>();
  const show = (path: string): string => relative(directory, path) || '.';

  const refusals = new Map<string, readonly string[]>();

  /** Adds an error. A line in an anchor is reported once, with all its users. @param kind such as `service` */
  function refuse(location: string, kind: string, key: string, message: string): void {
    const id = `${location} ${kind} ${message}`;
    const textFor = (keys: readonly string[]) => `${location}: ${kind} ${keys.join(', ')}: ${message}`;
    const earlier = refusals.get(id) ?? [];
    const keys = [...new Set([...earlier, key])];
    refusals.set(id, keys);
    errors.delete(textFor(earlier));
    errors.add(textFor(keys));
  }

  function entry(path: string): FileEntry {
    const found = entries.get(path) ?? read(path);
    entries.set(path, found);
    return found;
  }

  /** Records that the project needs this file. @param location where it is referenced, or an empty string */
  function file(path: string, role: UsedFile['role'], location: string): Buffer | null {
    const found = entry(path);
    const bytes = found.kind === 'file' ? found.bytes : null;
    const isSensitive = ['env', 'secret'].includes(files.get(path)?.role ?? '');
    if (!isSensitive) files.set(path, { role, bytes });
    // That reason has its own advice, and a path from the project's copy would not lead to the file.
    if (found.kind === 'refused' && found.isOutsideProject)
      errors.add(`${location && `${location}: `}${basename(path)} ${found.reason}`);
    else if (found.kind !== 'file')
      errors.add(`${location && `${location}: `}${show(path)} ${whyNoFile(found)}: ${adviceFor(found, role)}`);
    return bytes;
  }

  function text(path: string, location: string): string | null {
    const bytes = file(path, 'compose', location);
    if (bytes === null) return null;
    if (isText(bytes) && !decodeText(bytes).includes('\0')) return decodeText(bytes);
    errors.add(`${show(path)}:1:1: the file is not UTF-8 text: save it as UTF-8`);
    return null;
  }

  /** Returns `dialect.earlier` together with the file's variables. */
  function env(path: string, location: string, dialect: ComposeDialect, isRaw = false): Values {
    const stored = file(path, 'env', location);
    const bytes = stored && isSopsEncrypted(stored) ? decrypted?.get(path) : stored;
    if (bytes === undefined) encrypted.add(path);
    if (!bytes) return dialect.earlier;
    if (isRaw) return { ...dialect.earlier, ...rawValuesOf(decodeText(bytes), dialect) };
    try {
      return readEnvFile(bytes, show(path), (warning) => warnings.add(warning), dialect);
    } catch (error) {
      const { position, reason } = error instanceof EnvFileError ? error : {};
      errors.add(position ? `${show(path)}:${position.line}:${position.column}: ${reason}` : (error as Error).message);
      return dialect.earlier;
    }
  }

  return { entry, file, text, env, show, refuse, entries, files, errors, warnings, encrypted };
}

/** With `format: raw`, a value is the rest of its line, with any quotes and `$`. */
const rawValuesOf = (text: string, { inherited }: ComposeDialect): Values =>
  Object.fromEntries(
    [...text.matchAll(/^[ \t]*([^#=\s]+)(?:=(.*))?$/gm)].flatMap(([, name = '', value = inherited(name)]) =>
      value === undefined ? [] : [[name, value]],
    ),
  );
