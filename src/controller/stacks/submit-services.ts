import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Result } from '../../base/result.ts';
import { detachFlagOf } from '../../compose/client-version.ts';
import { missingDigestWarnings, type RunningService, runningDigests } from '../../compose/images.ts';
import { dockerWarningsIn } from '../../compose/notices.ts';
import type { RenderedStack } from '../../compose/render.ts';
import { type DecryptFile, isSopsEncrypted } from '../../compose/sops.ts';
import { fileToDeploy, type StackFile, withFiles } from '../../compose/stack-file.ts';
import { fileForClient } from '../../compose/start-probes.ts';
import type { Engine } from '../../docker/engine.ts';
import type { DesiredService, WorkResult } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { allServices, listStackResources } from './clean.ts';
import { describeImmutableChanges, type ExistingConfigOrSecret, type ExistingNetwork } from './immutable-changes.ts';
import type { ManagerClient } from './manager-client.ts';
import { pinBeforeUpdate } from './pin-services.ts';
import { restoreStackLabels } from './restore-stack-labels.ts';
import { describePortConflict } from './shared-ports.ts';
import { withStaleEndpoints } from './stale-endpoints.ts';
import { failed, SUCCEEDED } from './step-result.ts';

/** Creates and updates a stack's services with `docker stack deploy`. */

interface SubmitOptions {
  /** True: the services get the registry credentials of the controller's host. */
  readonly hasAuth: boolean;
  readonly client: ManagerClient;
  readonly decrypt: DecryptFile;
  /** Fails if the files are no longer those of the step. */
  readonly render: () => Promise<Result<RenderedStack, string>>;
}

export async function submitServices(
  step: Extract<StackStep, { readonly kind: 'deploy' }>,
  { hasAuth, client, decrypt, render }: SubmitOptions,
  signal: AbortSignal,
): Promise<WorkResult> {
  const { engine, tempDir, docker, logIn } = client;
  const { stack, kept } = step;
  const before = await render();
  if (!before.ok) return failed(before.problem);
  const rendered = before.value;
  const file = await withDecryptedCopies(rendered, tempDir, decrypt, signal);
  // The copies match the hash only if the files are still the same.
  const after = await render();
  if (!after.ok) return failed(after.problem);
  await restoreStackLabels(
    engine,
    stack,
    rendered.desired.services.filter(({ name }) => step.missing?.includes(name)),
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
  const { services: desired } = rendered.desired;
  const ports = desired.flatMap((service) => service.ports);
  const portConflict = ports.length > 0 ? describePortConflict(stack, ports, await allServices(engine, signal)) : null;
  if (portConflict !== null) return failed(portConflict);
  const images = { ...runningDigests(stack, file, services, step.images !== undefined), ...step.images };
  if (hasAuth) await logIn(Object.values(file.services).flatMap(({ image }) => image ?? []));
  const names = await withoutSubmittedJobs(engine, step, desired, signal);
  if (names.length === 0) return SUCCEEDED;
  const auth = hasAuth ? ['--with-registry-auth'] : [];
  // With `changed`, the client keeps the running image whenever the file names the same image as last time.
  const resolveImage = names.some((name) => images[name]) ? 'always' : 'changed';
  const clientMajor = await client.clientMajor();
  const args = [
    'stack',
    'deploy',
    ...detachFlagOf(clientMajor),
    `--resolve-image=${resolveImage}`,
    ...auth,
    '-c',
    '-',
    stack,
  ];
  await pinBeforeUpdate(engine, step, signal);
  const previous = await listStackResources<RunningService>(engine, 'services', stack, signal);
  const text = fileToDeploy(stack, fileForClient(file, clientMajor), kept, names, images, rendered.desired);
  const { problem, stderr } = await docker(args, text, rendered.values);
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
  const forced = [
    ...(step.forceRestart ?? []),
    ...(await withStaleEndpoints(engine, previous, deployedServices, signal)),
  ];
  const restarted = names.filter((name) => forced.includes(name));
  return { ...(await forceUpdateServices(restarted, client)), notices };
}

/** The Docker CLI reads configs and secrets from files. Creates decrypted copies that only skep can read. */
async function withDecryptedCopies(
  { file, generated, released }: RenderedStack,
  directory: string,
  decrypt: DecryptFile,
  signal: AbortSignal,
): Promise<StackFile> {
  let count = 0;
  return withFiles(file, async (path) => {
    const copy = join(directory, String(count++));
    const bytes = generated?.get(path) ?? released?.get(path) ?? (await readFile(path));
    const isEncrypted = !generated?.has(path) && isSopsEncrypted(bytes);
    await writeFile(copy, isEncrypted ? await decrypt(path, signal, released?.get(path)) : bytes, { mode: 0o600 });
    return copy;
  });
}

/**
 * Force-updates these services, because redeploying an unchanged service starts no tasks. They retain the registry
 * credentials from the deployment.
 */
async function forceUpdateServices(services: readonly string[], { docker }: ManagerClient): Promise<WorkResult> {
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
