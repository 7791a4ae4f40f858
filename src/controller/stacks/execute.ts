import type { Result } from '../../base/result.ts';
import type { RunProgram } from '../../base/run-program.ts';
import type { RunningService } from '../../compose/images.ts';
import type { RenderedStack } from '../../compose/render.ts';
import type { DecryptFile } from '../../compose/sops.ts';
import { namesIn } from '../../compose/stack-file.ts';
import { segment } from '../../docker/engine.ts';
import { durationMs } from '../../model/cluster-spec/duration.ts';
import type { WorkResult } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { describeExternalUsers, removeServices, removeUnused } from './clean.ts';
import { type ManagerClient, openManagerClient } from './manager-client.ts';
import { unpinServices } from './pin-services.ts';
import { pullImages } from './pull-images.ts';
import { createLogins } from './registry/registry-logins.ts';
import { namesNeededBy, readReleases, saveRelease } from './release-configs.ts';
import { isSavedFirst } from './saved-release.ts';
import { failed, NOT_DECLARED, renderedAs, SUCCEEDED } from './step-result.ts';
import { submitServices } from './submit-services.ts';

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

/** Executes a stack step in a real swarm. */
export function createStackStepExecutor({ run, env, decrypt, render }: StackStepExecutorOptions): StackStepExecutor {
  const findLogins = createLogins(run, env);
  return async (ref, provider, step, signal) => {
    const { cluster } = ref;
    const declared = ref.spec.spec.stacks?.find(({ name }) => name === step.stack);
    const hasAuth = declared?.registryAuth === true;
    if (step.kind === 'check-deployment') {
      if (!declared) return failed(NOT_DECLARED);
      const images = step.pulls.map(({ image }) => image);
      const logins = hasAuth ? await findLogins(images, signal) : {};
      const options = { cluster, provider, logins, limitMs: durationMs(declared.timeout) };
      return { ...SUCCEEDED, pulled: await pullImages(step.pulls, options, signal) };
    }
    const renderStep = async () => renderedAs(step.hash, await render(ref, step.stack, signal));
    const willDeploy = step.kind === 'deploy' && step.services.length > 0;
    const client = await openManagerClient({ cluster, provider, run, findLogins, willDeploy }, signal);
    try {
      switch (step.kind) {
        case 'deploy': {
          const options = { hasAuth, client, decrypt, render: renderStep };
          // Without services, this only checks that Docker will accept the files. Nothing is removed otherwise.
          const checked = step.first.length > 0 && (await submitServices({ ...step, services: [] }, options, signal));
          if (checked && checked.problem !== null) return checked;
          const files = isSavedFirst(step, ref.spec) ? await renderStep() : null;
          if (files?.ok) await saveRelease(client.engine, step.stack, files.value, signal);
          await removeServices(client.engine, step.first, signal);
          return await submitServices(step, options, signal);
        }
        case 'clean-deployment': {
          await removeServices(client.engine, step.services, signal);
          const rendered = await renderStep();
          return rendered.ok ? await clean(step, rendered.value, client, signal) : failed(rendered.problem);
        }
        case 'save-release': {
          const rendered = await renderStep();
          return rendered.ok
            ? await saveRelease(client.engine, step.stack, rendered.value, signal)
            : failed(rendered.problem);
        }
        case 'unpin-services':
          await unpinServices(client.engine, step, signal);
          return SUCCEEDED;
        case 'renew-login':
          return await renewLogins(step.services, client, signal);
        case 'remove-deployment':
          return await remove(step.stack, client, signal);
      }
    } finally {
      await client.close();
    }
  };
}

async function clean(
  { stack, hash, keep, release }: Extract<StackStep, { readonly kind: 'clean-deployment' }>,
  rendered: RenderedStack,
  { engine }: ManagerClient,
  signal: AbortSignal,
): Promise<WorkResult> {
  const saved = release ? SUCCEEDED : await saveRelease(engine, stack, rendered, signal);
  const retained = namesNeededBy(stack, await readReleases(engine, stack, keep ? [hash, ...keep] : null, signal));
  const stillInUse = await removeUnused(
    engine,
    stack,
    new Set([...namesIn(stack, rendered.file), ...retained]),
    signal,
  );
  return stillInUse.length > 0 ? failed(`docker still uses ${stillInUse.join(', ')}`) : saved;
}

async function renewLogins(services: readonly string[], { engine, docker, logIn }: ManagerClient, signal: AbortSignal) {
  for (const name of services) {
    const service = await engine.call<RunningService>({ method: 'GET', path: `/services/${segment(name)}` }, signal);
    await logIn([service.Spec.TaskTemplate.ContainerSpec?.Image ?? []].flat());
    const { problem } = await docker(['service', 'update', '--detach=true', '--with-registry-auth', name]);
    if (problem !== null) return failed(problem);
  }
  return SUCCEEDED;
}

async function remove(stack: string, { engine, docker }: ManagerClient, signal: AbortSignal): Promise<WorkResult> {
  const { problem } = await docker(['stack', 'rm', stack]);
  return problem === null ? SUCCEEDED : failed((await describeExternalUsers(engine, stack, signal)) ?? problem);
}
