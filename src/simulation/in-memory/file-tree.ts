import type { FileAccess } from '../../controller/loop/file-access.ts';
import type { DiskAccess } from '../../controller/store/disk.ts';

/** An in-memory file system with directories, files and symlinks. Paths are absolute. */
export interface FileTree {
  readonly files: FileAccess;
  readonly disk: DiskAccess;
  /** Writes a file, creating missing parent directories. */
  put(path: string, text: string): void;
  /** Atomically creates or replaces a symlink. */
  link(path: string, to: string): void;
  /** Removes a path recursively. Does nothing if the path does not exist. */
  drop(path: string): void;
  /** Atomically moves a path and its descendants. */
  move(from: string, to: string): void;
  /** Paths that are unreadable, along with their descendants. */
  readonly denied: Set<string>;
  text(path: string): string | null;
  /** Whether a controller has read this file. */
  wasRead(path: string): boolean;
}

type Entry =
  | { readonly kind: 'file'; readonly text: string; readonly bytes: Uint8Array; readonly stamp: string }
  | { readonly kind: 'directory'; readonly id: string; stamp: string }
  | { readonly kind: 'link'; readonly to: string; readonly stamp: string };

const encoder = new TextEncoder();

export function createFileTree(): FileTree {
  const entries = new Map<string, Entry>([['/', { kind: 'directory', id: '0', stamp: '0' }]]);
  const denied = new Set<string>();
  const read = new Set<string>();
  let changes = 0;

  const stamp = (): string => String(++changes);
  const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

  function fsError(code: string, path: string): Error {
    return Object.assign(new Error(`${code}: ${path}`), { code });
  }
  /**
   * Follows all links in the path.
   * @param isOwner ignores `denied`, for the owner of the files
   */
  function resolvePath(path: string, isOwner = false): string {
    let resolved = '';
    for (const part of path.split('/').filter(Boolean)) {
      resolved = `${resolved}/${part}`;
      if (!isOwner && denied.has(resolved)) throw fsError('EACCES', path);
      const entry = entries.get(resolved);
      if (entry?.kind === 'link') resolved = resolvePath(entry.to, isOwner);
    }
    return resolved || '/';
  }
  function find(path: string): Entry & { kind: 'file' | 'directory' } {
    const entry = entries.get(resolvePath(path));
    if (!entry || entry.kind === 'link') throw fsError('ENOENT', path);
    return entry;
  }
  function touch(directory: string): void {
    const entry = entries.get(directory);
    if (entry?.kind === 'directory') entry.stamp = stamp();
  }
  function mkdir(path: string): void {
    if (path === '/' || entries.get(path)?.kind === 'directory') return;
    mkdir(parentOf(path));
    const createdStamp = stamp();
    entries.set(path, { kind: 'directory', id: createdStamp, stamp: createdStamp });
    touch(parentOf(path));
  }
  function set(path: string, entry: Entry): void {
    entries.set(path, entry);
    touch(parentOf(path));
  }
  function put(path: string, text: string): void {
    const resolved = `${resolvePath(parentOf(path), true)}/${path.slice(path.lastIndexOf('/') + 1)}`.replace('//', '/');
    mkdir(parentOf(resolved));
    set(resolved, { kind: 'file', text, bytes: encoder.encode(text), stamp: stamp() });
  }
  function subtreeOf(path: string): string[] {
    return [...entries.keys()].filter((key) => key === path || key.startsWith(`${path}/`));
  }
  function drop(path: string): void {
    for (const key of subtreeOf(path)) entries.delete(key);
    touch(parentOf(path));
  }
  function move(from: string, to: string): void {
    drop(to);
    for (const key of subtreeOf(from)) {
      entries.set(to + key.slice(from.length), entries.get(key) as Entry);
      entries.delete(key);
    }
    touch(parentOf(from));
    touch(parentOf(to));
  }
  function list(path: string): string[] {
    if (find(path).kind !== 'directory') throw fsError('ENOTDIR', path);
    const resolved = resolvePath(path);
    return [...entries.keys()].filter((key) => key !== '/' && parentOf(key) === resolved).sort();
  }
  function readFile(path: string): Entry & { kind: 'file' } {
    const entry = find(path);
    if (entry.kind !== 'file') throw fsError('EISDIR', path);
    return entry;
  }
  const statOf = (entry: Entry & { kind: 'file' | 'directory' }) => ({
    kind: entry.kind,
    size: entry.kind === 'file' ? entry.bytes.length : 0,
    stamp: entry.stamp,
    id: entry.kind === 'file' ? entry.stamp : entry.id,
  });

  return {
    denied,
    put,
    link: (path, to) => set(path, { kind: 'link', to, stamp: stamp() }),
    drop,
    move,
    text(path) {
      const entry = entries.get(path);
      return entry?.kind === 'file' ? entry.text : null;
    },
    wasRead: (path) => read.has(path),
    files: {
      async readdir(path) {
        const name = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
        return list(path).map((key) => ({ name: name(key), kind: entries.get(key)?.kind ?? 'other' }));
      },
      stat: async (path) => statOf(find(path)),
      async realpath(path) {
        const resolved = resolvePath(path);
        if (!entries.has(resolved)) throw fsError('ENOENT', path);
        return resolved;
      },
      async readFile(path, maxBytes) {
        const entry = find(path);
        read.add(resolvePath(path));
        const bytes = entry.kind === 'file' && entry.bytes.length <= maxBytes ? entry.bytes : null;
        return { stat: statOf(entry), bytes };
      },
    },
    disk: {
      mkdir: async (path) => mkdir(path),
      readdir: async (path) => list(path).map((key) => key.slice(key.lastIndexOf('/') + 1)),
      readText: async (path) => readFile(path).text,
      size: async (path) => readFile(path).bytes.length,
      async write(path, text) {
        if (find(parentOf(path)).kind === 'directory') put(path, text);
      },
      async rename(from, to) {
        readFile(from);
        move(from, to);
      },
      remove: async (path) => drop(path),
      removeTemporaryFiles: async () => {},
    },
  };
}
