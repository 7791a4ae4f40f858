import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { RunProgram } from '../../../base/run-program.ts';
import { createRenderer, type RenderedStack } from '../../../compose/render.ts';
import { createStackStepExecutor } from '../../../controller/stacks/execute.ts';
import { inMemoryTempRoot } from '../../../controller/stacks/manager-client.ts';
import { dialFakeManager } from '../../../docker/fake-manager.ts';
import { stacksSchema } from '../../../model/cluster-spec/stacks-schema.ts';
import type { ClusterRef } from '../../../providers/refs.ts';
import type { LiveNetwork, LiveSecretOrConfig, LiveService, LiveSwarm, ServiceSpec } from './live-swarm.ts';

/** The changes that the docker client would make to a running swarm. */
interface DryRunResult {
  /** The hash of the rendered stack. */
  readonly hash: string;
  /** The spec that each service would get, by service name. */
  readonly services: ReadonlyMap<string, ServiceSpec>;
  /** Other resources that would be created, e.g. `networks back`. */
  readonly created: readonly string[];
}

export interface StackTexts {
  readonly compose: string;
  /** Null if the stack needs no env file. */
  readonly env: string | null;
}

/**
 * Dry run: deploys a stack's files with the docker client, as the controller would, against a fake copy of the swarm
 * that accepts every request. Fails with a human-readable message.
 */
export async function dryRunDeploy(
  name: string,
  texts: StackTexts,
  swarm: LiveSwarm,
  ref: ClusterRef,
  run: RunProgram,
  signal: AbortSignal,
): Promise<Result<DryRunResult, string>> {
  const parsed = stacksSchema.safeParse([{ name, compose: ['compose.yaml'], env: texts.env === null ? null : 'env' }]);
  const [stack] = parsed.data ?? [];
  if (!stack) return fail(`invalid stack name: expected ${parsed.error?.issues[0]?.message ?? 'a different name'}`);
  const directory = await mkdtemp(join(await inMemoryTempRoot(), 'skep-'));
  try {
    await writeFile(join(directory, 'compose.yaml'), texts.compose);
    if (texts.env !== null) await writeFile(join(directory, 'env'), texts.env, { mode: 0o600 });
    const unseal = () => Promise.reject(new Error('nothing is encrypted here'));
    const renderer = createRenderer(directory, run, unseal);
    const render = () => renderer.render(name, stack, join(directory, 'cluster.yaml'), signal);
    return await dryRunRendered(name, render, swarm, ref, run, signal);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Like `dryRunDeploy`, for files that already exist on disk. */
export async function dryRunRendered(
  name: string,
  render: () => Promise<Result<RenderedStack, string>>,
  swarm: LiveSwarm,
  ref: ClusterRef,
  run: RunProgram,
  signal: AbortSignal,
): Promise<Result<DryRunResult, string>> {
  // Neither registry credentials nor the content of a secret affect any field.
  const refWithoutStacks = { ...ref, spec: { ...ref.spec, spec: { ...ref.spec.spec, stacks: [] } } };
  const decrypt = async () => Buffer.from('sealed');
  const rendered = await render();
  if (!rendered.ok) return rendered;
  const { hash, services } = rendered.value.desired;
  const fakeSwarm = createFakeSwarm(swarm);
  const names = services.map((service) => service.name);
  const step = { kind: 'deploy', stack: name, hash, services: names, kept: {}, first: [], why: '' } as const;
  const { problem } = await createStackStepExecutor({ run, env: {}, decrypt, render })(
    refWithoutStacks,
    { dial: fakeSwarm.dial, reach: fakeSwarm.dial },
    step,
    signal,
  );
  return problem === null ? ok({ hash, services: fakeSwarm.services, created: fakeSwarm.created }) : fail(problem);
}

function createFakeSwarm(
  swarm: LiveSwarm,
): Omit<DryRunResult, 'hash'> & { readonly dial: ReturnType<typeof dialFakeManager> } {
  const services = new Map<string, ServiceSpec>();
  const created: string[] = [];
  const { apiVersion, services: liveServices, networks, secrets, configs } = swarm;
  const resourcesByKind: Record<string, readonly SwarmResource[]> = {
    services: liveServices,
    networks,
    secrets,
    configs,
  };
  const dial = dialFakeManager(({ method, kind, name, filter, body }) => {
    if (method === 'POST') {
      const spec = body as ServiceSpec;
      if (kind === 'services') services.set(spec.Name, spec);
      else created.push(`${kind} ${spec.Name}`);
      // The client looks it up again for the services that use it.
      if (name === 'create' && (kind === 'secrets' || kind === 'configs'))
        resourcesByKind[kind] = [
          ...(resourcesByKind[kind] ?? []),
          { ID: `new-${spec.Name}`, Version: { Index: 1 }, Spec: { Name: spec.Name } },
        ];
      return [name === 'create' ? 201 : 200, { ID: 'new', Id: 'new' }];
    }
    const resources = resourcesByKind[kind] ?? [];
    if (name) {
      const match = resources.find((resource) =>
        [nameOf(resource), 'ID' in resource ? resource.ID : resource.Id].includes(name),
      );
      return match ? [200, match] : [404, { message: `there is no ${name}` }];
    }
    const names = filter('name');
    const labels = filter('label');
    const matches = resources
      .filter((resource) => names === null || names.includes(nameOf(resource)))
      .filter((resource) => (labels ?? []).every((label) => labelsOf(resource).includes(label)));
    return [200, matches];
  }, apiVersion);
  return { services, created, dial };
}

type SwarmResource = LiveService | LiveNetwork | LiveSecretOrConfig;

const nameOf = (resource: SwarmResource): string => ('Spec' in resource ? resource.Spec.Name : resource.Name);

const labelsOf = (resource: SwarmResource): readonly string[] =>
  Object.entries(('Spec' in resource ? resource.Spec.Labels : resource.Labels) ?? {}).map(
    ([name, value]) => `${name}=${value}`,
  );
