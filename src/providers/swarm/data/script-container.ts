import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createContainer, putFiles, removeContainer, startContainer } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { createFrameSplitter } from '../../../docker/exec-stream.ts';
import { isStatus } from '../../../docker/problems.ts';
import { pullImage } from '../../../docker/pull.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Job, NodeContext } from './job.ts';
import { quoted } from './quoted.ts';
import { failureOf } from './result.ts';
import { expectUnused } from './sources.ts';

const SCRIPTS = new URL('../../../../programs/data/', import.meta.url);
/** Where the container has the scripts. */
const SCRIPT_DIRECTORY = '/skep';
/** For removing a short-lived container after its caller has given up. */
const CLEANUP_TIMEOUT_MS = 30_000;

export interface Output {
  readonly out: string;
  readonly err: string;
}

/** Creates a container for the job and starts its script. Pulls the image if necessary. Returns the container ID. */
export async function startScript(
  context: NodeContext,
  name: string,
  labels: Readonly<Record<string, string>>,
  job: Job,
): Promise<string> {
  const { engine, store, signal } = context;
  const body = containerSpec(context, labels, job);
  // Later calls use the ID: after a late response, the name may belong to a newer container.
  const { Id } = await createContainer(engine, name, body, signal).catch(async (error) => {
    if (!isStatus(error, 404)) throw error;
    await pullImage(engine, store.image, signal);
    return createContainer(engine, name, body, signal);
  });
  await putFiles(engine, Id, scriptFiles(job), signal);
  // The request is sent only if it has a body, which Docker does not read. start.sh skips it.
  const attach = { query: { stream: true, stdin: true }, body: { stdin: true } };
  const input = await engine.hijack({ method: 'POST', path: `/containers/${Id}/attach`, ...attach }, signal);
  try {
    await startContainer(engine, Id, signal);
    // The container is waiting for its input, so it has not touched anything yet.
    if (job.exclusive) await expectUnused(engine, job.exclusive.sources, job.exclusive.except ?? null, signal);
    signal.throwIfAborted();
  } catch (error) {
    input.destroy();
    throw error;
  }
  await new Promise<void>((resolve, reject) => {
    input.on('error', reject);
    input.end(`\n${exportLines(context, job)}`, resolve);
  });
  return Id;
}

/**
 * Runs a short script next to the data container and returns its standard output. Rejects with the script's error.
 * The container is removed afterwards.
 */
export async function runScript(context: NodeContext, job: Job): Promise<string> {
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
): Promise<Output> {
  const query = { stdout: true, stderr: true, ...options };
  const stream = await engine.stream({ method: 'GET', path: `/containers/${container}/logs`, query }, signal);
  const chunks: Record<number, Buffer[]> = { 1: [], 2: [] };
  const split = createFrameSplitter((kind, payload) => chunks[kind]?.push(payload));
  for await (const chunk of stream) split(chunk as Buffer);
  const [out = '', err = ''] = [1, 2].map((kind) => Buffer.concat(chunks[kind] ?? []).toString());
  return { out, err };
}

function containerSpec(
  { cluster, store }: NodeContext,
  labels: Readonly<Record<string, string>>,
  job: Job,
): Readonly<Record<string, unknown>> {
  return {
    Image: store.image,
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
      // A listing takes about 1 kB per snapshot.
      LogConfig: { Type: 'json-file', Config: { 'max-size': '64m', 'max-file': '1' } },
      // SELinux would deny access to the files of other containers.
      SecurityOpt: ['label=disable'],
      Mounts: job.mounts ?? [],
      ...job.hostConfig,
    },
  };
}

function scriptFiles({ script, generated }: Job): Readonly<Record<string, string>> {
  const files = readdirSync(SCRIPTS).filter((name) => !name.startsWith('.'));
  return Object.fromEntries([
    ...files.map((name) => [`${SCRIPT_DIRECTORY}/${name}`, readFileSync(new URL(name, SCRIPTS), 'utf8')]),
    ...(generated === undefined ? [] : [[`${SCRIPT_DIRECTORY}/${script}`, generated]]),
  ]);
}

function exportLines({ cluster, store }: NodeContext, job: Job): string {
  const credentials = job.isOffline
    ? {}
    : {
        ...store.env,
        RESTIC_REPOSITORY: store.to,
        ...(store.legacyPassword !== undefined && { SKEP_LEGACY_PASSWORD: store.legacyPassword }),
      };
  const variables = {
    ...credentials,
    SKEP_SECRETS: Object.keys(credentials).join(' '),
    SKEP_CLUSTER: cluster,
    ...job.variables,
    // Last, so that start.sh does not run the script on truncated input.
    SKEP_SCRIPT: job.script,
  };
  return Object.entries(variables)
    .map(([name, value]) => `export ${name}=${quoted(value)}\n`)
    .join('');
}
