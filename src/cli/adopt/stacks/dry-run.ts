import { access, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { RunProgram } from '../../../base/run-program.ts';
import { createStackStepExecutor } from '../../../controller/stacks/execute.ts';
import { createRenderer, type Rendered } from '../../../controller/stacks/render.ts';
import { dialFakeManager } from '../../../docker/fake-manager.ts';
import { stacksSchema } from '../../../model/cluster-spec/stacks-schema.ts';
import type { ClusterRef } from '../../../providers/provider.ts';
import type { LiveNetwork, LiveSecretOrConfig, LiveService, LiveSwarm, ServiceSpec } from './live-swarm.ts';

/** The changes that the docker client would make to a running swarm. */
interface DryRunResult {
  /** The hash of the rendered stack. */
  readonly hash: string;
  /** The spec that each service would get, by service name. */
  readonly services: ReadonlyMap<string, ServiceSpec>;
  /** Other resources that would be created, e.g. `networks back`. */
  readonly made: readonly string[];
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
  const read = stacksSchema.safeParse([{ name, compose: ['compose.yaml'], env: texts.env === null ? null : 'env' }]);
  const [stack] = read.data ?? [];
  if (!stack) return fail(`invalid stack name: expected ${read.error?.issues[0]?.message ?? 'a different name'}`);
  const folder = await mkdtemp(join(await secretTempDir(), 'skep-'));
  try {
    await writeFile(join(folder, 'compose.yaml'), texts.compose);
    if (texts.env !== null) await writeFile(join(folder, 'env'), texts.env, { mode: 0o600 });
    const unseal = () => Promise.reject(new Error('nothing is encrypted here'));
    const renderer = createRenderer(folder, run, unseal);
    const render = () => renderer.render(name, stack, join(folder, 'cluster.yaml'), signal);
    return await dryRunRendered(name, render, swarm, ref, run, signal);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Like `dryRunDeploy`, for files that already exist on disk. */
export async function dryRunRendered(
  name: string,
  render: () => Promise<Result<Rendered, string>>,
  swarm: LiveSwarm,
  ref: ClusterRef,
  run: RunProgram,
  signal: AbortSignal,
): Promise<Result<DryRunResult, string>> {
  // Neither registry credentials nor the content of a secret affect any field.
  const plain = { ...ref, spec: { ...ref.spec, spec: { ...ref.spec.spec, stacks: [] } } };
  const unseal = async () => Buffer.from('sealed');
  const rendered = await render();
  if (!rendered.ok) return rendered;
  const { hash, services } = rendered.value.desired;
  const copy = createFakeSwarm(swarm);
  const names = services.map((service) => service.name);
  const step = { kind: 'deploy', stack: name, hash, services: names, kept: {}, first: [], why: '' } as const;
  const { problem } = await createStackStepExecutor({ run, env: {}, unseal, render })(plain, copy, step, signal);
  return problem === null ? ok({ hash, services: copy.services, made: copy.made }) : fail(problem);
}

/** Prefers a tmpfs, because the files contain secrets. */
const secretTempDir = (): Promise<string> =>
  access('/dev/shm').then(
    () => '/dev/shm',
    () => tmpdir(),
  );

function createFakeSwarm(
  swarm: LiveSwarm,
): Omit<DryRunResult, 'hash'> & { readonly dial: ReturnType<typeof dialFakeManager> } {
  const services = new Map<string, ServiceSpec>();
  const made: string[] = [];
  const { apiVersion, services: living, networks, secrets, configs } = swarm;
  const all: Record<string, readonly SwarmResource[]> = { services: living, networks, secrets, configs };
  const dial = dialFakeManager(({ method, kind, name, filter, body }) => {
    if (method === 'POST') {
      const spec = body as ServiceSpec;
      if (kind === 'services') services.set(spec.Name, spec);
      else made.push(`${kind} ${spec.Name}`);
      // The client looks it up again for the services that use it.
      if (name === 'create' && (kind === 'secrets' || kind === 'configs'))
        all[kind] = [
          ...(all[kind] ?? []),
          { ID: `new-${spec.Name}`, Version: { Index: 1 }, Spec: { Name: spec.Name } },
        ];
      return [name === 'create' ? 201 : 200, { ID: 'new', Id: 'new' }];
    }
    const things = all[kind] ?? [];
    if (name) {
      const one = things.find((thing) => [nameOf(thing), 'ID' in thing ? thing.ID : thing.Id].includes(name));
      return one ? [200, one] : [404, { message: `there is no ${name}` }];
    }
    const [names, labels] = [filter('name'), filter('label')];
    const wanted = things
      .filter((thing) => names === null || names.includes(nameOf(thing)))
      .filter((thing) => (labels ?? []).every((label) => labelsOf(thing).includes(label)));
    return [200, wanted];
  }, apiVersion);
  return { services, made, dial };
}

type SwarmResource = LiveService | LiveNetwork | LiveSecretOrConfig;

const nameOf = (thing: SwarmResource): string => ('Spec' in thing ? thing.Spec.Name : thing.Name);

const labelsOf = (thing: SwarmResource): readonly string[] =>
  Object.entries(('Spec' in thing ? thing.Spec.Labels : thing.Labels) ?? {}).map(([name, value]) => `${name}=${value}`);
