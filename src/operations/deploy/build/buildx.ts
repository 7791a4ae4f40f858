import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import { lastLine, tailOf } from '../../../base/tail.ts';
import { lendTerminal } from '../../../report/output.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { BakeFile } from './bake-file.ts';
import { withHeartbeat } from './heartbeat.ts';
import { latestBuildErrors, SNAPSHOT_RACE } from './snapshot-race.ts';

/** Runs the operator's own docker client, with their context, builder and registry logins. */

type Builder = Pick<DeployContext, 'env' | 'signal' | 'clock' | 'stderr' | 'warn' | 'isTerminal' | 'showProgress'>;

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
      'Building needs the docker client with buildx: install docker-buildx-plugin, which Debian, Ubuntu and Homebrew call docker-buildx (for a Mac, see docs/guides/install.md#install-on-a-mac). To keep the images of the last deployment, add --no-build. Nothing was written.',
    );
}

export interface Bake {
  readonly file: BakeFile;
  readonly targets: readonly string[];
  /** bake reads no file outside it, unless `privileges` allow that. */
  readonly directory: string;
  /** The values of `--allow`. bake cannot ask for them, because its stdin is the file. */
  readonly privileges: readonly string[];
  /** True: a target has `privileged` or `entitlements`. */
  readonly hasEntitlements: boolean;
}

/**
 * Before 0.17, buildx has no `--allow`. It reads any file, ignores entitlements, and takes `network` only from a Compose file.
 * @param scratch the directory for that file
 */
async function privilegeFlags({ file, privileges, hasEntitlements }: Bake, scratch: string, builder: Builder) {
  const { env, signal } = builder;
  if (privileges.length === 0 && file.networks === null) return [];
  const { stdout } = await promisify(execFile)('docker', ['buildx', 'bake', '--help'], { env, signal });
  if (stdout.includes('--allow')) return privileges.map((privilege) => `--allow=${privilege}`);
  if (hasEntitlements)
    builder.warn(
      'Warning: this buildx ignores privileged and entitlements, which need 0.17 or later. If the build fails, install docker-buildx-plugin from Docker.',
    );
  if (file.networks === null) return [];
  const path = join(scratch, 'networks.yaml');
  await writeFile(path, file.networks);
  return [`--file=${path}`];
}

export async function bake(request: Bake, builder: Builder): Promise<Readonly<Record<string, BakedImage>>> {
  const { targets } = request;
  const { env, stderr } = builder;
  const scratch = await mkdtemp(join(tmpdir(), 'skep-bake-'));
  try {
    const allowed = await privilegeFlags(request, scratch, builder);
    const metadata = join(scratch, 'metadata.json');
    // With provenance, the containerd image store gives even a cached build a new ID.
    const flags = ['--file', '-', '--load', '--provenance=false', '--metadata-file', metadata, ...allowed];
    // Other modes encode or cut off the lines, in which secret values could then not be redacted.
    const progress = stderr.isTTY || env.BUILDKIT_PROGRESS === 'quiet' ? [] : ['--progress=plain'];
    const args = ['buildx', 'bake', ...flags, ...progress, '--', ...targets];
    let result = await runBake(args, request, builder);
    if (result === 'race') {
      builder.warn('Docker removed a layer while the build needed it, which is a bug of BuildKit. Building again.');
      result = await runBake(args, request, builder);
    }
    if (result !== 'built')
      throw new CliError(
        'The build failed. Nothing was written: correct any mistake that its output shows, and try again.',
      );
    return JSON.parse(await readFile(metadata, 'utf8'));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Repeats a build without any output, and writes the image of its only target into an OCI layout. */
export async function bakeLayout(request: Bake, layout: string, builder: Builder): Promise<void> {
  const quiet = { ...builder, warn() {}, showProgress() {}, stderr: { write: () => true, isTTY: false } };
  const privileges = [...request.privileges, `fs.write=${layout}`];
  const flags = [
    '--file',
    '-',
    '--provenance=false',
    ...(await privilegeFlags({ ...request, privileges }, layout, quiet)),
  ];
  const args = ['buildx', 'bake', ...flags, '--progress=quiet', '--', ...request.targets];
  if ((await runBake(args, request, quiet)) !== 'built') throw new Error('buildx cannot write an OCI layout');
}

/** On a terminal, buildx draws its own timers, so skep does not read its output. */
async function runBake(args: readonly string[], { file, targets, directory }: Bake, builder: Builder) {
  const { env, signal, stderr } = builder;
  const child = spawn('docker', args, {
    cwd: directory,
    env: { ...env, ...file.env },
    signal,
    stdio: ['pipe', 'ignore', stderr.isTTY ? 'inherit' : 'pipe'],
  });
  child.stdin?.on('error', () => {}).end(file.text); // its exit code reports any failure
  const closed = once(child, 'close');
  const output = child.stderr;
  const ending = output && tailOf(output, 4_000);
  const [code] = await (output
    ? relay(output, `Building ${targets.join(', ')}`, closed, builder)
    : lendTerminal(stderr, () => closed));
  if (code === 0) return 'built';
  return SNAPSHOT_RACE.test(ending?.() ?? (await latestBuildErrors(targets.length, builder))) ? 'race' : 'failed';
}

/** Prints a process's output until it has `ended`. Only whole lines, so that no secret value escapes redaction in two parts. */
const relay = <T>(output: NodeJS.ReadableStream, activity: string, ended: Promise<T>, builder: Builder): Promise<T> =>
  withHeartbeat(
    builder,
    () => [activity],
    (onOutput) => {
      createInterface({ input: output }).on('line', (line) => {
        // A canceled process reports that as an error, which would distract from the reason for the cancellation.
        if (builder.signal.aborted) return;
        builder.stderr.write(`${line}\n`);
        onOutput();
      });
      return ended;
    },
  );

/** The fields of `docker image inspect` that identify an image. */
interface ImageIdentity {
  /** It depends on the engine's image store, and bake does not report it for every builder. */
  readonly Id?: string;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  /** Only the containerd image store has it. */
  readonly Descriptor?: { readonly annotations?: { readonly 'config.digest'?: string } } | null;
}

export async function inspectImage(id: string, { env, signal }: Caller): Promise<ImageIdentity> {
  const { stdout } = await promisify(execFile)('docker', ['image', 'inspect', '--format={{json .}}', id], {
    env,
    signal,
  });
  return JSON.parse(stdout);
}

/** Returns the digest of the image's manifest in the registry. */
export async function pushImage(id: string, name: string, builder: Builder): Promise<string> {
  const { env, signal } = builder;
  const docker = (...args: string[]) => promisify(execFile)('docker', args, { env, signal });
  const { stdout } = await docker('tag', id, name)
    .then(() => {
      const pushing = docker('push', name);
      return pushing.child.stdout ? relay(pushing.child.stdout, `Pushing ${name}`, pushing, builder) : pushing;
    })
    .catch((error: Error & { stderr?: string }) => {
      signal.throwIfAborted();
      throw new CliError(
        `Cannot push ${name}: ${lastLine(error.stderr || error.message)}. Nothing was written: check the name and your docker login, and try again.`,
      );
    });
  const digest = /digest: (sha256:[0-9a-f]{64})/.exec(stdout)?.[1];
  if (digest === undefined)
    throw new CliError(`docker push reported no digest for ${name}. Nothing was written: try again.`);
  return digest;
}
