import { constants } from 'node:fs';
import { access, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Paths } from '../../model/paths.ts';
import type { CliContext } from '../context.ts';

/** The first line that `--version` prints. Null: the program is not on the PATH. `failure`: it is there, but did not print its version. */
export type ProgramVersion = string | null | { readonly failure: string };

export interface PlaceFacts {
  readonly dockerClient: ProgramVersion;
  readonly git: ProgramVersion;
  readonly directories: readonly DirectoryFacts[];
}

export interface DirectoryFacts {
  readonly role: 'specs' | 'status' | 'state';
  readonly path: string;
  readonly exists: boolean;
  /** For a directory that does not exist yet: whether skep could make it. */
  readonly writable: boolean;
  /** Null: none of `FILESYSTEMS`, or unknown. */
  readonly filesystem: string | null;
}

/** File systems that may not lie on a local disk, by their numbers in Linux (include/uapi/linux/magic.h and fs/smb/client). */
const FILESYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'nfs'],
  [0x517b, 'smb'],
  [0xff534d42, 'cifs'],
  [0xfe534d42, 'cifs'],
  [0x5346414f, 'afs'],
  [0x00c36400, 'ceph'],
  [0x01021997, '9p'],
  [0x65735546, 'fuse'],
]);

export async function readPlaceFacts(paths: Paths, context: CliContext): Promise<PlaceFacts> {
  const roles = ['specs', 'status', 'state'] as const;
  const [dockerClient, git, ...directories] = await Promise.all([
    versionOf('docker', context),
    versionOf('git', context),
    ...roles.map((role) => readDirectory(role, paths[role])),
  ]);
  return { dockerClient, git, directories };
}

async function readDirectory(role: 'specs' | 'status' | 'state', path: string): Promise<DirectoryFacts> {
  const there = await nearest(path);
  const [writable, system] = await Promise.all([
    access(there, constants.W_OK | constants.X_OK).then(
      () => true,
      () => false,
    ),
    statfs(there).catch(() => null),
  ]);
  // Node gives the type as a signed number on some machines.
  const filesystem = system === null ? null : (FILESYSTEMS.get(Number(system.type) >>> 0) ?? null);
  return { role, path, exists: there === path, writable, filesystem };
}

/** The path itself, or the first directory above it that is there. */
async function nearest(path: string): Promise<string> {
  for (let at = path; ; at = dirname(at)) {
    if (at === dirname(at) || (await stat(at).catch(() => null)) !== null) return at;
  }
}

function versionOf(program: string, { spawn, env }: CliContext): Promise<ProgramVersion> {
  const child = spawn(program, ['--version'], { stdio: ['ignore', 'pipe', 'ignore'], env: { ...env }, timeout: 5_000 });
  let said = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    said += text;
  });
  return new Promise((resolve) => {
    child.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      resolve(code === 'ENOENT' ? null : { failure: message }),
    );
    child.on('close', (code) => {
      if (code === 0) resolve(said.trim().split('\n')[0] ?? '');
      else resolve({ failure: `${program} --version ${code === null ? 'timed out' : `exited with code ${code}`}` });
    });
  });
}
