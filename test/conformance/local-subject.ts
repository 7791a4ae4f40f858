import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { clusterSpecSchema } from '../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createLocalProvider } from '../../src/providers/local/provider.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { NODE_FLAGS, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { realActs } from './real-acts.ts';
import { eventuallyBy, machinesOf, must, type Subject, signal } from './subject.ts';

interface EngineCase {
  readonly name: string;
  readonly engine: string;
  readonly args: readonly string[];
  readonly image: string;
}

/** The oldest engine that skep supports. */
export const OLDEST_ENGINE: EngineCase = {
  name: 'an engine that speaks up to API 1.41',
  engine: 'conform-old',
  args: ['--version', '20.10', '--images', '20.10,service'],
  image: NODE_IMAGES.oldest,
};

/** An engine that refuses old clients, as Docker 29 does. */
export const NEWEST_ENGINE: EngineCase = {
  name: 'an engine that refuses API versions below 1.44',
  engine: 'conform-new',
  args: ['--version', '28.5', '--api-floor', '1.44', '--images', '28.5,service'],
  image: NODE_IMAGES.newest,
};

/** Returns a factory of subjects for the provider `local`. They share one real engine, which stops after the file's tests. */
export function localSubjects(engineCase: EngineCase): () => Promise<Subject> {
  let started: Promise<RealEngine> | null = null;
  let networks = 0;
  afterAll(async () => {
    await (await started)?.down();
  });
  return async () => {
    started ??= startEngine(engineCase.engine, engineCase.args);
    return aSubject(await started, engineCase, () => networks++);
  };
}

function aSubject(engine: RealEngine, { image }: EngineCase, nextNetwork: () => number): Subject {
  const providers: Provider[] = [];
  const refs = new Map<string, ClusterRef>();
  const newProvider = (owner: 'same' | 'other'): Provider => {
    const provider = createLocalProvider({
      owner: owner === 'same' ? 'me' : 'you',
      dockerHost: engine.dockerHost,
      clock: systemClock,
      random: systemRandom,
      failpoint: noFailpoint,
    });
    providers.push(provider);
    return provider;
  };
  const provider = newProvider('same');
  const acts = realActs(engine);
  async function loadImage(ref: ClusterRef): Promise<void> {
    for (const { id } of await machinesOf(provider, ref)) {
      must(await provider.infrastructure.loadImage(ref, id, SERVICE_IMAGE, signal));
    }
  }
  return {
    provider,
    ref(name) {
      const ref = refs.get(name) ?? aRef(name, image, engine.subnet(nextNetwork()));
      refs.set(name, ref);
      return ref;
    },
    eventually: eventuallyBy(sleep as (ms: number) => Promise<void>, 100),
    newProvider,
    ...acts,
    deployService: (ref, ...rest) => loadImage(ref).then(() => acts.deployService(ref, ...rest)),
    deployExitingService: (ref, ...rest) => loadImage(ref).then(() => acts.deployExitingService(ref, ...rest)),
    deployJob: (ref, ...rest) => loadImage(ref).then(() => acts.deployJob(ref, ...rest)),
    deployPlainService: (ref, ...rest) => loadImage(ref).then(() => acts.deployPlainService(ref, ...rest)),
    async cleanup() {
      await Promise.all(providers.map((provider) => provider.close()));
      for (const cluster of refs.keys()) await removeAll(engine, cluster);
    },
  };
}

function aRef(name: string, image: string, subnet: string): ClusterRef {
  const spec = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: {
      provider: 'local',
      managers: { count: 3 },
      workers: [{ name: 'web', count: 1 }],
      local: { image, ...NODE_FLAGS, subnet },
    },
  });
  return { cluster: name as ClusterName, spec, path: 'one.yaml' };
}

async function removeAll(engine: RealEngine, cluster: string): Promise<void> {
  for (const thing of await engine.labelled(`skep.cluster=${cluster}`)) {
    const [kind = '', name = ''] = thing.split(' ');
    await engine.docker(kind, 'rm', ...(kind === 'container' ? ['-fv', name] : [name])).catch(() => {}); // went with another
  }
}
