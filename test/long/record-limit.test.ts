import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { clusterSpecSchema } from '../../src/model/cluster-spec/schema.ts';
import type { ClusterName, SwarmId } from '../../src/model/ids.ts';
import { SWARM_CONFIG } from '../../src/model/record-size.ts';
import { createHostsProvider } from '../../src/providers/hosts/provider.ts';
import { createDirectoryStore } from '../../src/providers/remote/host-store.ts';
import { kindOf, must, signal } from '../conformance/subject.ts';
import { IMAGES, NODE_IMAGES, startEngine } from '../support/engine/real-engine.ts';
import { startHosts } from '../support/hosts/hosts.ts';
import { aRecord } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

const NAMES = ['m1', 'm2', 'm3'];
const cluster = 'large' as ClusterName;

it('a swarm of three managers stores a record of the size that skep assumes, and not much more', async () => {
  const engine = await startEngine('record-limit', ['--images', IMAGES]);
  onTestFinished(() => engine.down());
  const hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
  onTestFinished(() => hosts.remove());
  await hosts.makeSwarm(3);
  const directory = mkdtempSync(join(tmpdir(), 'skep-hosts-'));
  onTestFinished(() => removeFolder(directory));
  const provider = createHostsProvider({
    ...{ specs: '/', owner: 'me', textStore: createDirectoryStore(directory) },
    ...{ clock: systemClock, random: systemRandom, failpoint: noFailpoint },
  });
  onTestFinished(() => provider.close());
  const machines = NAMES.map((name) => ({ name, ssh: hosts.addressOf(name), pool: 'managers' }));
  const spec = clusterSpecSchema.parse({
    ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: cluster } },
    spec: { provider: 'hosts', managers: { count: 3 }, hosts: { ssh: { config: hosts.sshConfig }, machines } },
  });
  const ref = { cluster, spec, path: 'large.yaml' };
  provider.registerSpec?.(ref);
  const swarmId = (await hosts.docker('m1', 'info', '-f', '{{.Swarm.Cluster.ID}}')) as SwarmId;

  async function write(revision: number, bytes: number): Promise<string> {
    const hashInputs = { padding: { text: 'x'.repeat(bytes) } };
    const record = aRecord({ cluster, spec, swarmId, owner: 'me', revision, hashInputs });
    return kindOf(await provider.records.swap(cluster, revision - 1 || null, record, signal));
  }
  expect([await write(1, 0), await write(2, SWARM_CONFIG.limitBytes)]).toEqual(['ok', 'ok']);
  expect(await write(3, 1_600_000)).not.toBe('ok');
  expect(must(await provider.records.read(cluster, signal))?.revision).toBe(2);
});
