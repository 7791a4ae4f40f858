import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import { lastLine, tailOf } from '../../../base/tail.ts';
import { type ImageArchive, storeArchive } from '../../../docker/image-archive.ts';

/** Runs the operator's own docker client, with their context, builder and registry logins. */

export interface Builder extends Caller {
  /** Gets the progress of a build. On a terminal, buildx draws it itself. */
  readonly stderr: { write(text: string): unknown; readonly isTTY?: boolean };
}

/** What bake reports about a target. */
export interface BakedImage {
  readonly 'containerimage.config.digest'?: string;
}

/** conda-forge's buildx reports no version, so only its presence is checked. */
export async function assertBuildx({ env, signal }: Caller): Promise<void> {
  const child = spawn('docker', ['buildx', 'version'], { env, signal, stdio: 'ignore' });
  const [code] = await once(child, 'close').catch(() => [null]);
  signal.throwIfAborted();
  if (code !== 0)
    throw new CliError(
      'Building needs the docker client with buildx: install docker-buildx-plugin, which Debian and Ubuntu call docker-buildx. To keep the images of the last deployment, add --no-build. Nothing was written.',
    );
}

export interface Bake {
  /** The Compose file, and the variables that it refers to. */
  readonly file: { readonly text: string; readonly env: Readonly<Record<string, string>> };
  readonly targets: readonly string[];
  /** bake reads no file outside it. */
  readonly directory: string;
}

export async function bake(
  { file, targets, directory }: Bake,
  { env, signal, stderr }: Builder,
): Promise<Readonly<Record<string, BakedImage>>> {
  const scratch = await mkdtemp(join(tmpdir(), 'skep-bake-'));
  try {
    const metadata = join(scratch, 'metadata.json');
    // With provenance, the containerd image store gives even a cached build a new ID.
    const flags = ['--file', '-', '--load', '--provenance=false', '--metadata-file', metadata];
    const child = spawn('docker', ['buildx', 'bake', ...flags, '--', ...targets], {
      ...{ cwd: directory, env: { ...env, ...file.env }, signal },
      stdio: ['pipe', 'ignore', stderr.isTTY ? 'inherit' : 'pipe'],
    });
    child.stderr?.setEncoding('utf8').on('data', (text: string) => stderr.write(text));
    child.stdin?.on('error', () => {}).end(file.text); // its exit code reports any failure
    const [code] = await once(child, 'close');
    if (code !== 0) throw new CliError('The build failed. Nothing was written.');
    return JSON.parse(await readFile(metadata, 'utf8'));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** The ID depends on the engine's image store, and bake does not report it for every builder. */
export async function imageIdOf(tag: string, { env, signal }: Caller): Promise<string | undefined> {
  const { stdout } = await promisify(execFile)('docker', ['image', 'inspect', '--format={{.Id}}', tag], {
    env,
    signal,
  }).catch(() => ({ stdout: '' }));
  return stdout.trim() || undefined;
}

export async function inspectImage(id: string, { env, signal }: Caller): Promise<object> {
  const { stdout } = await promisify(execFile)('docker', ['image', 'inspect', '--format={{json .}}', id], {
    env,
    signal,
  });
  return JSON.parse(stdout);
}

/** Returns the digest of the image's manifest in the registry. */
export async function pushImage(id: string, name: string, { env, signal, stderr }: Builder): Promise<string> {
  const docker = (...args: string[]) => promisify(execFile)('docker', args, { env, signal });
  const { stdout } = await docker('tag', id, name)
    .then(() => {
      const pushing = docker('push', name);
      pushing.child.stdout?.on('data', (text: string) => stderr.write(text));
      return pushing;
    })
    .catch((error: Error & { stderr?: string }) => {
      signal.throwIfAborted();
      throw new CliError(`Cannot push ${name}: ${lastLine(error.stderr || error.message)}. Nothing was written.`);
    });
  const digest = /digest: (sha256:[0-9a-f]{64})/.exec(stdout)?.[1];
  if (digest === undefined) throw new CliError(`docker push reported no digest for ${name}. Nothing was written.`);
  return digest;
}

/** Exports by ID, because another run may move the tag. @param scratch the directory for the archive */
export async function saveImage(id: string, scratch: string, { env, signal }: Caller): Promise<ImageArchive> {
  // The process starts with the first read, because Node.js discards the unread output of one that has exited.
  async function* content(): AsyncGenerator<Buffer> {
    const child = spawn('docker', ['save', id], { env, signal, stdio: ['ignore', 'pipe', 'pipe'] });
    const errors = tailOf(child.stderr, 600);
    const closed = once(child, 'close').catch(() => [null]);
    try {
      yield* child.stdout;
      if ((await closed)[0] !== 0) throw new Error(errors().trim() || 'docker save was interrupted');
    } finally {
      child.kill();
    }
  }
  return storeArchive(content(), scratch).catch((error: Error) => {
    signal.throwIfAborted();
    throw new CliError(`Cannot export the built image: ${error.message}. Nothing was written.`);
  });
}
