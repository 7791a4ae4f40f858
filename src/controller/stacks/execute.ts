import { access, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { Result } from '../../base/result.ts';
import type { RunProgram } from '../../base/run-program.ts';
import { clientArgs } from '../../docker/client-env.ts';
import { createEngine, type Engine, segment } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import { openManagerSocket } from '../../docker/manager-socket.ts';
import { durationMs } from '../../model/cluster-spec/duration.ts';
import { describeProblem } from '../../model/problem.ts';
import type { DesiredService, WorkResult } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { allServices, describeExternalUsers, listStackResources, removeServices, removeUnused } from './clean.ts';
import { detachFlag } from './detach-flag.ts';
import { describeDockerError } from './docker-errors.ts';
import { describeImmutableChanges, type ExistingConfigOrSecret, type ExistingNetwork } from './immutable-changes.ts';
import { dockerWarningsIn } from './notices.ts';
import { pinBeforeUpdate, unpinServices } from './pin-services.ts';
import { pullImages } from './pull-images.ts';
import { missingDigestWarnings, type RunningService, runningDigests } from './registry/images.ts';
import { createLogins } from './registry/registry-logins.ts';
import { namesNeededBy, readReleases, saveRelease } from './release-configs.ts';
import type { RenderedStack } from './render.ts';
import { restoreStackLabels } from './restore-stack-labels.ts';
import { encodeRelease } from './saved-release.ts';
import { describePortConflict } from './shared-ports.ts';
import { type DecryptFile, isSopsEncrypted } from './sops.ts';
import { fileToDeploy, namesIn, type StackFile, withFiles } from './stack-file.ts';

type StackStepExecutor = (
  ref: ClusterRef,
  provider: Pick<Provider, 'dial' | 'reach'>,
  step: StackStep,
  signal: AbortSignal,
) => Promise<WorkResult>;

export interface StackStepExecutorOptions {
  readonly run: RunProgram;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly decrypt: DecryptFile;
  /** Renders a stack, or returns its saved release. Returns null if the cluster spec no longer declares it. */
  readonly render: (
    ref: ClusterRef,
    stack: string,
    signal: AbortSignal,
  ) => Promise<Result<RenderedStack, string> | null>;
}

/** Updating a service takes 0.1 s, and an unresponsive registry adds a few seconds per image. */
const DOCKER_CLI_TIMEOUT_MS = 10 * 60_000;

/** Timeout for one request to a manager. On AWS, reaching the manager alone takes a few seconds. */
const ENGINE_TIMEOUT_MS = 60_000;
/** A reconciliation waits for this request. */
const FETCH_TIMEOUT_MS = 10_000;
/** Number of concurrent requests: one per resource kind. */
const ENGINE_CONNECTIONS = 4;

interface Client {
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
}

/** Executes a stack step with the Docker CLI. */
export function createStackStepExecutor({ run, env, decrypt, render }: StackStepExecutorOptions): StackStepExecutor {
  const findLogins = createLogins(run, env);

  async function deploy(
    ref: ClusterRef,
    step: Extract<StackStep, { readonly kind: 'deploy' }>,
    client: Client,
    signal: AbortSignal,
  ): Promise<WorkResult> {
    const { engine, tempDir, docker, logIn } = client;
    const { stack, hash, kept } = step;
    const rendered = await render(ref, stack, signal);
    if (rendered === null) return failed('the stack is no longer in the cluster spec');
    if (!rendered.ok) return failed(rendered.problem);
    const file = await withDecryptedCopies(rendered.value.file, tempDir, signal);
    // Check the hash after copying, to ensure that the copies match it.
    const current = await render(ref, stack, signal);
    if (!current?.ok || current.value.desired.hash !== hash)
      return failed('the stack files changed during the deployment');
    await restoreStackLabels(
      engine,
      stack,
      rendered.value.desired.services.filter(({ name }) => step.missing?.includes(name)),
      signal,
    );
    const listExisting = <T>(
      kind: Parameters<typeof listStackResources>[1],
      declared: object = {},
    ): Promise<readonly T[]> =>
      Object.keys(declared).length === 0 ? Promise.resolve([]) : listStackResources<T>(engine, kind, stack, signal);
    const [networks, configs, secrets, services] = await Promise.all([
      listExisting<ExistingNetwork>('networks', file.networks),
      listExisting<ExistingConfigOrSecret>('configs', file.configs),
      listExisting<ExistingConfigOrSecret>('secrets', file.secrets),
      listExisting<RunningService>('services', kept),
    ]);
    const obstacle = describeImmutableChanges(stack, file, { networks, configs, secrets });
    if (obstacle !== null) return failed(obstacle);
    const { services: desired } = rendered.value.desired;
    const ports = desired.flatMap((service) => service.ports);
    const portConflict =
      ports.length > 0 ? describePortConflict(stack, ports, await allServices(engine, signal)) : null;
    if (portConflict !== null) return failed(portConflict);
    const images = { ...runningDigests(stack, file, services, step.images !== undefined), ...step.images };
    const hasAuth = ref.spec.spec.stacks?.some(({ name, registryAuth }) => name === stack && registryAuth);
    if (hasAuth) await logIn(Object.values(file.services).flatMap(({ image }) => image ?? []));
    const names = await withoutSubmittedJobs(engine, step, desired, signal);
    if (names.length === 0) return SUCCEEDED;
    const auth = hasAuth ? ['--with-registry-auth'] : [];
    // With `changed`, the client keeps the running image whenever the file names the same image as last time.
    const resolveImage = names.some((name) => images[name]) ? 'always' : 'changed';
    const args = [
      'stack',
      'deploy',
      ...(await detachFlag(run, signal)),
      `--resolve-image=${resolveImage}`,
      ...auth,
      '-c',
      '-',
      stack,
    ];
    await pinBeforeUpdate(engine, step, signal);
    const text = fileToDeploy(stack, file, kept, names, images, rendered.value.desired);
    const { problem, stderr } = await docker(args, text, rendered.value.values);
    if (problem !== null) {
      const undeployedSuffix = await describeUndeployed(
        engine,
        stack,
        desired.filter(({ name }) => names.includes(name)),
        signal,
      );
      return failed(`${problem}${undeployedSuffix}`);
    }
    const deployedServices = await listStackResources<RunningService>(engine, 'services', stack, signal);
    const notices = [...missingDigestWarnings(deployedServices), ...dockerWarningsIn(stderr, file)];
    const restarted = step.anew?.filter((name) => names.includes(name)) ?? [];
    return { ...(await forceUpdateServices(restarted, client)), notices };
  }

  /** The Docker CLI reads configs and secrets from files. Creates decrypted copies that only skep can read. */
  async function withDecryptedCopies(file: StackFile, directory: string, signal: AbortSignal): Promise<StackFile> {
    let count = 0;
    return withFiles(file, async (path) => {
      const copy = join(directory, String(count++));
      const bytes = await readFile(path);
      await writeFile(copy, isSopsEncrypted(bytes) ? await decrypt(path, signal) : bytes, { mode: 0o600 });
      return copy;
    });
  }

  async function renewLogins(services: readonly string[], { engine, docker, logIn }: Client, signal: AbortSignal) {
    for (const name of services) {
      const service = await engine.call<RunningService>({ method: 'GET', path: `/services/${segment(name)}` }, signal);
      await logIn([service.Spec.TaskTemplate.ContainerSpec?.Image ?? []].flat());
      const { problem } = await docker(['service', 'update', '--detach=true', '--with-registry-auth', name]);
      if (problem !== null) return failed(problem);
    }
    return SUCCEEDED;
  }

  async function clean(
    ref: ClusterRef,
    { stack, hash, keep = [], release }: Extract<StackStep, { readonly kind: 'clean-deployment' }>,
    engine: Engine,
    signal: AbortSignal,
  ): Promise<WorkResult> {
    const rendered = await render(ref, stack, signal);
    if (!rendered?.ok) return failed(rendered?.problem ?? 'the stack is no longer in the cluster spec');
    if (rendered.value.desired.hash !== hash) return failed('the stack files changed during the deployment');
    const refusal = release
      ? null
      : await saveRelease(engine, stack, hash, encodeRelease(stack, rendered.value), signal).catch((error) => {
          // Docker rejects a config that is too large.
          if (error instanceof EngineError && error.status === 400) return error.message;
          throw error;
        });
    const retained = namesNeededBy(stack, await readReleases(engine, stack, [hash, ...keep], signal));
    const needed = new Set([...namesIn(stack, rendered.value.file), ...retained]);
    const stillInUse = await removeUnused(engine, stack, needed, signal);
    if (stillInUse.length > 0) return failed(`docker still uses ${stillInUse.join(', ')}`);
    if (refusal) return { ...SUCCEEDED, notices: [`this deployment could not be saved for rollbacks: ${refusal}`] };
    return SUCCEEDED;
  }

  async function check(
    { cluster, spec }: ClusterRef,
    provider: Pick<Provider, 'reach'>,
    { stack, pulls }: Extract<StackStep, { readonly kind: 'check-deployment' }>,
    signal: AbortSignal,
  ): Promise<WorkResult> {
    const declared = spec.spec.stacks?.find(({ name }) => name === stack);
    if (!declared) return failed('the stack is no longer in the cluster spec');
    const logins = declared.registryAuth
      ? await findLogins(
          pulls.map(({ image }) => image),
          signal,
        )
      : {};
    const options = { cluster, provider, logins, limitMs: durationMs(declared.timeout) };
    return { ...SUCCEEDED, pulled: await pullImages(pulls, options, signal) };
  }

  return async (ref, provider, step, signal) => {
    if (step.kind === 'check-deployment') return check(ref, provider, step, signal);
    const tempDir = await mkdtemp(join(await inMemoryTempRoot(), 'skep-'));
    const socket = await openManagerSocket((dialSignal) => provider.dial(ref.cluster, dialSignal), signal);
    const engine = managerEngineOf(ref.cluster, provider, ENGINE_TIMEOUT_MS);
    const client: Client = {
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
    };
    try {
      switch (step.kind) {
        case 'deploy':
          await removeServices(engine, step.first, signal);
          return await deploy(ref, step, client, signal);
        case 'clean-deployment':
          await removeServices(engine, step.services, signal);
          return await clean(ref, step, engine, signal);
        case 'unpin-services':
          await unpinServices(engine, step, signal);
          return SUCCEEDED;
        case 'renew-login':
          return await renewLogins(step.services, client, signal);
        case 'remove-deployment':
          return await remove(step.stack, client, signal);
      }
    } finally {
      engine.close();
      await socket.close();
      await rm(tempDir, { recursive: true, force: true });
    }
  };
}

const managerEngineOf = (cluster: ClusterRef['cluster'], provider: Pick<Provider, 'dial'>, limitMs: number): Engine =>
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

/** Returns the data of a saved release, or null if the swarm does not have it. Rejects if no manager responds. */
export async function fetchRelease(
  cluster: ClusterRef['cluster'],
  provider: Pick<Provider, 'dial'>,
  { stack, hash }: { readonly stack: string; readonly hash: string },
  signal: AbortSignal,
): Promise<string | null> {
  const engine = managerEngineOf(cluster, provider, FETCH_TIMEOUT_MS);
  const [data = null] = (await readReleases(engine, stack, [hash], signal).finally(() => engine.close())).values();
  return data;
}

const SUCCEEDED: WorkResult = { problem: null };
const failed = (problem: string): WorkResult => ({ problem });

/**
 * Force-updates these services, because redeploying an unchanged service starts no tasks. They retain the registry
 * credentials from the deployment.
 */
async function forceUpdateServices(services: readonly string[], { docker }: Client): Promise<WorkResult> {
  for (const name of services) {
    const { problem } = await docker(['service', 'update', '--detach=true', '--force', name]);
    if (problem !== null) return failed(problem);
  }
  return SUCCEEDED;
}

/** The step's services, except jobs that were submitted after the planner saw them, e.g. by a cancelled deployment. */
async function withoutSubmittedJobs(
  engine: Engine,
  { stack, services, jobs }: Extract<StackStep, { readonly kind: 'deploy' }>,
  desired: readonly DesiredService[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (!jobs) return services;
  type Service = RunningService & { readonly Version: { readonly Index: number } };
  const submitted = (await listStackResources<Service>(engine, 'services', stack, signal)).filter(
    ({ Spec: { Name, Labels }, Version }) =>
      Name in jobs &&
      jobs[Name] !== Version.Index &&
      desired.some(({ name, hash }) => name === Name && hash === Labels?.[LABEL.deployed]),
  );
  return services.filter((name) => !submitted.some(({ Spec }) => Spec.Name === name));
}

/**
 * Docker stops at the first service that it rejects. Lists the services that were not deployed, if there is more than
 * one.
 */
async function describeUndeployed(
  engine: Engine,
  stack: string,
  desired: readonly DesiredService[],
  signal: AbortSignal,
): Promise<string> {
  const existing = await listStackResources<RunningService>(engine, 'services', stack, signal).catch(() => null);
  const undeployed = desired.filter(
    ({ name, hash }) => !existing?.some(({ Spec }) => Spec.Name === name && Spec.Labels?.[LABEL.deployed] === hash),
  );
  return existing === null || undeployed.length < 2
    ? ''
    : `; not deployed: ${undeployed.map(({ name }) => name).join(', ')}`;
}

async function remove(stack: string, { engine, docker }: Client, signal: AbortSignal): Promise<WorkResult> {
  const { problem } = await docker(['stack', 'rm', stack]);
  return problem === null ? SUCCEEDED : failed((await describeExternalUsers(engine, stack, signal)) ?? problem);
}

/** An in-memory directory if available, so that decrypted secrets never reach a disk. */
const inMemoryTempRoot = (): Promise<string> =>
  access('/dev/shm').then(
    () => '/dev/shm',
    () => tmpdir(),
  );
