import { setTimeout as sleep } from 'node:timers/promises';
import { clusterSpecSchema } from '../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { realActs } from '../conformance/real-acts.ts';
import { eventuallyBy, type Subject } from '../conformance/subject.ts';
import { swarmConformance } from '../conformance/swarm-conformance.ts';
import { makeTableAt } from '../stores/tables.ts';
import { followInstances } from '../support/aws/instances.ts';
import { startOwnTables } from '../support/aws/own-tables.ts';
import { createContainerGroup } from '../support/engine/container-group.ts';
import { NODE_FLAGS, NODE_IMAGES, startEngine } from '../support/engine/real-engine.ts';

const NAME = 'swarm';

/** The `Swarm` port made of orders and views, over real engines, each with a process `skep agent` of its own. */
async function makeSubject(): Promise<Subject> {
  const [engine, store] = await Promise.all([
    startEngine('conf-agents', ['--images', '28.5,service']),
    startOwnTables(),
  ]);
  const table = await makeTableAt(store.url);
  const instances = await followInstances(engine, NAME, { table: table.name, dynamodb: store.url });
  const provider = createContainerGroup(engine.dockerHost, 'me', table.table);
  const ref: ClusterRef = {
    cluster: NAME as ClusterName,
    path: 'one.yaml',
    term: 1,
    spec: clusterSpecSchema.parse({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: NAME },
      spec: {
        provider: 'local',
        managers: { count: 3 },
        workers: [{ name: 'web', count: 1 }],
        local: { image: NODE_IMAGES.newest, ...NODE_FLAGS, subnet: engine.subnet(1) },
      },
    }),
  };
  return {
    provider,
    ref: () => ref,
    eventually: eventuallyBy(sleep as (ms: number) => Promise<void>, 300),
    newProvider: () => provider,
    ...realActs(engine),
    async cleanup() {
      await instances.stop();
      await provider.close();
      table.close();
      await Promise.all([engine.down(), store.end()]);
    },
  };
}

// Faults of machines are tried without agents, and with agents in virtual time.
swarmConformance('agents of real engines', makeSubject, { meetsFaults: false });
