import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { shellQuote } from '../../../base/shell-quote.ts';
import {
  createContainer,
  ignoreStatus,
  putFiles,
  removeContainer,
  startContainer,
} from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { createFrameSplitter } from '../../../docker/exec-stream.ts';
import { isStatus } from '../../../docker/problems.ts';
import { pullImage } from '../../../docker/pull.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { prepareCacheVolume } from './cache-volume.ts';
import type { NodeContext, ScriptJob } from './job.ts';
import { failureOf } from './result.ts';
import { expectUnused } from './sources.ts';

const SCRIPTS = new URL('../../../../programs/data/', import.meta.url);
/** Where the container has the scripts. */
const SCRIPT_DIRECTORY = '/skep';
/** For removing a short-lived container after its caller has given up. */
const CLEANUP_TIMEOUT_MS = 30_000;

/** How long a script gets to remove its repository lock before it is killed. */
const STOP_SECONDS = 10;

/**
 * A listing takes about 1 kB per snapshot. Docker adds the `log-opts` of daemon.json that are not set here: `compress`
 * is invalid with one file, and the `non-blocking` mode may drop the lines that carry the result.
 */
const LOG_CONFIG = {
  Type: 'json-file',
  Config: { 'max-size': '64m', 'max-file': '1', compress: 'false', mode: 'blocking' },
} as const;

/** A running container whose standard input is still open. */
export interface WaitingScript {
  readonly id: string;
  readonly input: Duplex;
}

export interface ContainerOutput {
  readonly out: string;
  readonly err: string;
}

/** Creates a container for the job and starts its script. Pulls the image if necessary. Returns the container ID. */
export async function startScript(
  context: NodeContext,
  name: string,
  labels: Readonly<Record<string, string>>,
  job: ScriptJob,
): Promise<string> {
  const script = await startIdleContainer(context, name, labels, job);
  await releaseScript(context, script, job, `\n${exportLines(context, job)}`);
  return script.id;
}

/** Starts a script that calls `await_release` before it touches any data. */
export async function startWaitingScript(...args: Parameters<typeof startScript>): Promise<WaitingScript> {
  const [context, , , job] = args;
  const script = await startIdleContainer(...args);
  script.input.write(`\n${exportLines(context, job)}`);
  return script;
}

/** Checks that the job's sources are unused, and then sends the rest of the input. */
export async function releaseScript(
  { engine, signal }: NodeContext,
  { input }: WaitingScript,
  job: ScriptJob,
  variables = '',
): Promise<void> {
  try {
    if (job.exclusive) await expectUnused(engine, job.exclusive.sources, job.exclusive.except ?? null, signal);
    signal.throwIfAborted();
  } catch (error) {
    input.destroy();
    throw error;
  }
  await new Promise<void>((resolve, reject) => {
    input.on('error', reject);
    input.end(job.release === undefined ? variables : `${variables}${job.release}\n`, resolve);
  });
}

/** Removes a container, if it exists. A running script first gets time to remove its repository lock. */
export async function stopAndRemove(engine: Engine, name: string, signal: AbortSignal): Promise<void> {
  const stop = { path: `/containers/${name}/stop`, query: { t: STOP_SECONDS }, limitMs: CLEANUP_TIMEOUT_MS };
  await engine.call({ method: 'POST', ...stop }, signal).catch(ignoreStatus(404));
  await removeContainer(engine, name, signal);
}

/** The container waits for its input, so it touches nothing yet. */
async function startIdleContainer(
  ...[context, name, labels, job]: Parameters<typeof startScript>
): Promise<WaitingScript> {
  const { engine, repository, signal } = context;
  const mounts = [...(job.mounts ?? []), ...(job.sharesCache ? await prepareCacheVolume(context) : [])];
  const body = containerSpec(context, labels, { ...job, mounts });
  // Later calls use the ID: after a late response, the name may belong to a newer container.
  const { Id } = await createContainer(engine, name, body, signal).catch(async (error) => {
    if (!isStatus(error, 404)) throw error;
    await pullImage(engine, repository.image, signal);
    return createContainer(engine, name, body, signal);
  });
  await putFiles(engine, Id, scriptFiles(), signal);
  // The request is sent only if it has a body, which Docker does not read. start.sh skips it.
  const attach = { query: { stream: true, stdin: true }, body: { stdin: true } };
  const input = await engine.hijack({ method: 'POST', path: `/containers/${Id}/attach`, ...attach }, signal);
  // A broken connection closes the script's input, and the script then exits with an error.
  input.on('error', () => {});
  await startContainer(engine, Id, signal).catch((error) => {
    input.destroy();
    throw error;
  });
  return { id: Id, input };
}

/**
 * Runs a short script next to the data container and returns its standard output. Rejects with the script's error.
 * The container is removed afterwards.
 */
export async function runScript(context: NodeContext, job: ScriptJob): Promise<string> {
  const { engine, signal } = context;
  const name = `skep-data-${randomBytes(6).toString('hex')}`;
  try {
    const id = await startScript(context, name, {}, job);
    const { out, err } = await readLog(engine, id, { follow: true }, signal);
    const path = `/containers/${id}/wait`;
    const { StatusCode } = await engine.call<{ readonly StatusCode: number }>(
      { method: 'POST', path, limitMs: CLEANUP_TIMEOUT_MS },
      signal,
    );
    if (StatusCode !== 0) throw new Error(failureOf(StatusCode, err));
    return out;
  } finally {
    await removeContainer(engine, name, AbortSignal.timeout(CLEANUP_TIMEOUT_MS)).catch(() => {});
  }
}

export async function readLog(
  engine: Engine,
  container: string,
  options: { readonly tail?: number; readonly follow?: true },
  signal: AbortSignal,
): Promise<ContainerOutput> {
  const query = { stdout: true, stderr: true, ...options };
  const stream = await engine.stream({ method: 'GET', path: `/containers/${container}/logs`, query }, signal);
  const chunks: Record<number, Buffer[]> = { 1: [], 2: [] };
  const split = createFrameSplitter((kind, payload) => chunks[kind]?.push(payload));
  for await (const chunk of stream) split(chunk as Buffer);
  const [out = '', err = ''] = [1, 2].map((kind) => Buffer.concat(chunks[kind] ?? []).toString());
  return { out, err };
}

function containerSpec(
  { cluster, repository }: NodeContext,
  labels: Readonly<Record<string, string>>,
  job: ScriptJob,
): Readonly<Record<string, unknown>> {
  return {
    Image: repository.image,
    // restic removes a lock with its own host name as soon as it cannot see the lock's process, and a container sees no
    // processes of other containers. The default on the host network would be the node's name, which others may share.
    Hostname: `skep-${randomBytes(8).toString('hex')}`,
    Entrypoint: ['sh', `${SCRIPT_DIRECTORY}/start.sh`],
    Cmd: [],
    User: '0',
    Labels: { [LABEL.kind]: 'data', [LABEL.cluster]: cluster, [LABEL.data]: 'discard', ...labels },
    OpenStdin: true,
    StdinOnce: true,
    AttachStdin: true,
    HostConfig: {
      // The repository must be reachable regardless of the node's Docker networks.
      NetworkMode: job.isOffline ? 'none' : 'host',
      LogConfig: LOG_CONFIG,
      // SELinux would deny access to the files of other containers.
      SecurityOpt: ['label=disable'],
      Mounts: job.mounts ?? [],
      ...job.hostConfig,
    },
  };
}

function scriptFiles(): Readonly<Record<string, string>> {
  const names = readdirSync(SCRIPTS).filter((name) => !name.startsWith('.'));
  return Object.fromEntries(
    names.map((name) => [`${SCRIPT_DIRECTORY}/${name}`, readFileSync(new URL(name, SCRIPTS), 'utf8')]),
  );
}

function exportLines({ cluster, swarm, repository }: NodeContext, job: ScriptJob): string {
  const credentials = job.isOffline
    ? {}
    : {
        ...repository.env,
        RESTIC_REPOSITORY: repository.to,
        ...(repository.legacyPassword !== undefined && { SKEP_LEGACY_PASSWORD: repository.legacyPassword }),
      };
  const variables = {
    ...credentials,
    SKEP_SECRETS: Object.keys(credentials).join(' '),
    SKEP_CLUSTER: cluster,
    SKEP_SWARM: swarm ?? '',
    ...job.variables,
    // Last, so that start.sh does not run the script on truncated input.
    SKEP_SCRIPT: job.script,
  };
  return Object.entries(variables)
    .map(([name, value]) => `export ${name}=${shellQuote(value)}\n`)
    .join('');
}
