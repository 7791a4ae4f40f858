import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { clusterSpecSchema } from '../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createHostsProvider } from '../../src/providers/hosts/provider.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { createDirectoryStore } from '../../src/providers/remote/host-store.ts';
import { recordsConformance } from '../conformance/records-conformance.ts';
import { eventuallyBy, type Subject } from '../conformance/subject.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';

/** The record before there is a swarm: copies on the managers' engines, of which the first one decides. */
const NAMES = ['records-managers-one1', 'records-managers-two2', 'records-managers-thr3'];

let engine: RealEngine;
let hosts: Hosts;

beforeAll(async () => {
  engine = await startEngine('hosts-conf', ['--images', IMAGES]);
  hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
});
afterAll(async () => {
  await hosts?.remove();
  await engine?.down();
});

function aSubject(): Subject {
  const providers: Provider[] = [];
  const directory = mkdtempSync(join(tmpdir(), 'skep-hosts-'));
  const newProvider = (owner: 'same' | 'other'): Provider => {
    const provider = createHostsProvider({
      specs: '/',
      owner: owner === 'same' ? 'me' : 'you',
      textStore: createDirectoryStore(join(directory, owner)),
      ...{ clock: systemClock, random: systemRandom, failpoint: noFailpoint },
    });
    provider.registerSpec?.(aRef('record'));
    providers.push(provider);
    return provider;
  };
  const never = async (): Promise<never> => {
    throw new Error('the suite of records asks for none of this');
  };
  return {
    provider: newProvider('same'),
    ref: aRef,
    eventually: eventuallyBy(sleep as (ms: number) => Promise<void>, 100),
    newProvider,
    ...{ killMachine: never, harmMachine: never, removeNetwork: never },
    ...{ deployService: never, deployExitingService: never, removeService: never, specOf: never },
    ...{ deployJob: never, deployPlainService: never, breakService: never },
    async cleanup() {
      await Promise.all(providers.map((provider) => provider.close()));
      rmSync(directory, { recursive: true });
    },
  };
}

function aRef(name: string): ClusterRef {
  const spec = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: {
      provider: 'hosts',
      managers: { count: 3 },
      hosts: {
        ssh: { config: hosts.sshConfig },
        machines: NAMES.map((host) => ({ name: host, ssh: hosts.addressOf(host), pool: 'managers' })),
      },
    },
  });
  return { cluster: name as ClusterName, spec, path: 'one.yaml' };
}

recordsConformance('hosts', aSubject);
