import type { spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { access, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Paths } from '../../model/paths.ts';

interface Processes {
  readonly spawn: typeof spawn;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * The first line of `--version`. Null if the program is not on the PATH; `failure` if it exists but did not print a
 * version.
 */
export type ProgramVersion = string | null | { readonly failure: string };

export interface EnvironmentFacts {
  readonly dockerClient: ProgramVersion;
  readonly git: ProgramVersion;
  readonly directories: readonly DirectoryFacts[];
}

export interface DirectoryFacts {
  readonly role: 'specs' | 'status' | 'state';
  readonly path: string;
  readonly exists: boolean;
  /** For a directory that does not exist yet, whether skep could create it. */
  readonly writable: boolean;
  /** Null if unknown or not in `FILESYSTEMS`. */
  readonly filesystem: string | null;
}

/** File systems that may be remote, by their Linux magic numbers (include/uapi/linux/magic.h and fs/smb/client). */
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

export async function readEnvironmentFacts(paths: Paths, context: Processes): Promise<EnvironmentFacts> {
  const roles = ['specs', 'status', 'state'] as const;
  const [dockerClient, git, ...directories] = await Promise.all([
    versionOf('docker', context),
    versionOf('git', context),
    ...roles.map((role) => readDirectory(role, paths[role])),
  ]);
  return { dockerClient, git, directories };
}

async function readDirectory(role: 'specs' | 'status' | 'state', path: string): Promise<DirectoryFacts> {
  const existingPath = await nearestExisting(path);
  const [writable, system] = await Promise.all([
    access(existingPath, constants.W_OK | constants.X_OK).then(
      () => true,
      () => false,
    ),
    statfs(existingPath).catch(() => null),
  ]);
  // Node reports the type as a signed number on some machines.
  const filesystem = system === null ? null : (FILESYSTEMS.get(Number(system.type) >>> 0) ?? null);
  return { role, path, exists: existingPath === path, writable, filesystem };
}

/** The path itself, or its nearest existing ancestor. */
async function nearestExisting(path: string): Promise<string> {
  for (let current = path; ; current = dirname(current)) {
    if (current === dirname(current) || (await stat(current).catch(() => null)) !== null) return current;
  }
}

function versionOf(program: string, { spawn, env }: Processes): Promise<ProgramVersion> {
  const child = spawn(program, ['--version'], { stdio: ['ignore', 'pipe', 'ignore'], env: { ...env }, timeout: 5_000 });
  let output = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  return new Promise((resolve) => {
    child.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      resolve(code === 'ENOENT' ? null : { failure: message }),
    );
    child.on('close', (code) => {
      if (code === 0) resolve(output.trim().split('\n')[0] ?? '');
      else resolve({ failure: `${program} --version ${code === null ? 'timed out' : `exited with code ${code}`}` });
    });
  });
}
