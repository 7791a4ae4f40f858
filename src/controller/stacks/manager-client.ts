import { access, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { RunProgram } from '../../base/run-program.ts';
import { readClientMajor } from '../../compose/client-version.ts';
import { describeDockerError } from '../../compose/docker-errors.ts';
import { clientArgs } from '../../docker/client-env.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { openManagerSocket } from '../../docker/manager-socket.ts';
import type { ClusterName } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import type { Provider } from '../../providers/provider.ts';
import { dialAhead } from './dial-ahead.ts';
import type { createLogins } from './registry/registry-logins.ts';

/** Connects the Engine API client and the Docker CLI to a manager, for the duration of one step. */

/** Updating a service takes 0.1 s, and an unresponsive registry adds a few seconds per image. */
const DOCKER_CLI_TIMEOUT_MS = 10 * 60_000;

/** Timeout for one request to a manager. On AWS, reaching the manager alone takes a few seconds. */
const ENGINE_TIMEOUT_MS = 60_000;
/** Opening a connection takes longer than all of a step's requests together, so they share one. */
const ENGINE_CONNECTIONS = 1;

export interface ManagerClient {
  /** A manager's engine. */
  readonly engine: Engine;
  /** An in-memory directory that only skep can read. */
  readonly tempDir: string;
  /** Runs the Docker CLI. `values` are redacted from error messages. */
  docker(
    args: readonly string[],
    input?: string,
    values?: Readonly<Record<string, string>>,
  ): Promise<{ readonly problem: string | null; readonly stderr: string }>;
  /** Gives the CLI the registry credentials for these images. */
  logIn(images: readonly string[]): Promise<void>;
  /** The major version of the Docker CLI. */
  clientMajor(): Promise<number>;
  close(): Promise<void>;
}

interface ManagerClientOptions {
  readonly cluster: ClusterName;
  readonly provider: Pick<Provider, 'dial'>;
  readonly run: RunProgram;
  readonly findLogins: ReturnType<typeof createLogins>;
  /** True: the step will run `docker stack deploy`, which is prepared while the step makes its own requests. */
  readonly willDeploy?: boolean;
}

export async function openManagerClient(
  { cluster, provider, run, findLogins, willDeploy = false }: ManagerClientOptions,
  signal: AbortSignal,
): Promise<ManagerClient> {
  const tempDir = await mkdtemp(join(await inMemoryTempRoot(), 'skep-'));
  const connections = dialAhead((dialSignal) => provider.dial(cluster, dialSignal), willDeploy ? 1 : 0, signal);
  const socket = await openManagerSocket(connections.dial, signal).catch((error) => {
    connections.close();
    throw error;
  });
  const major = willDeploy ? readClientMajor(run, signal) : null;
  major?.catch(() => {}); // reported when the step asks for the version
  const engine = managerEngineOf(cluster, provider, ENGINE_TIMEOUT_MS);
  return {
    engine,
    tempDir,
    async docker(args, input = '', values = {}) {
      const fullArgs = [...clientArgs(socket.path, tempDir), ...args];
      const result = await run('docker', fullArgs, { env: {}, input, limitMs: DOCKER_CLI_TIMEOUT_MS }, signal);
      const problem = result.code === 0 ? null : describeDockerError(result, values) || 'the docker client timed out';
      return { problem, stderr: result.stderr ?? '' };
    },
    async logIn(images) {
      const auths = await findLogins(images, signal);
      await writeFile(join(tempDir, 'config.json'), JSON.stringify({ auths }), { mode: 0o600 });
    },
    clientMajor: () => major ?? readClientMajor(run, signal),
    async close() {
      engine.close();
      connections.close();
      await socket.close();
      await rm(tempDir, { recursive: true, force: true });
    },
  };
}

export const managerEngineOf = (cluster: ClusterName, provider: Pick<Provider, 'dial'>, limitMs: number): Engine =>
  createEngine({
    clock: systemClock,
    poolSize: ENGINE_CONNECTIONS,
    limitMs,
    async connect(dialSignal) {
      const connection = await provider.dial(cluster, dialSignal);
      if (connection.ok) return connection.value;
      throw new Error(`no manager is reachable: ${describeProblem(connection.problem)}`);
    },
  });

/** An in-memory directory if available, so that decrypted secrets never reach a disk. */
export const inMemoryTempRoot = (): Promise<string> =>
  access('/dev/shm').then(
    () => '/dev/shm',
    () => tmpdir(),
  );
