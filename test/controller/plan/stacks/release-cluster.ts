import type { Intent } from '../../../../src/model/record.ts';
import { aStackCluster } from '../../../operations/services/support/stack-cluster.ts';

/** A migration as a Docker job. The tag `fails` makes it fail. */
export const migration = (tag: string, more: object = {}) => ({
  image: `migrate:${tag}`,
  deploy: { mode: 'replicated-job', restart_policy: { condition: 'none' } },
  ...more,
});

/** A simulated cluster whose stack `shop` has these fields. */
export async function aReleaseCluster(fields: object = {}) {
  const cluster = await aStackCluster(undefined, { timeout: '2m', ...fields });
  const services = async () => (await cluster.sim.world()).swarm?.services ?? [];
  return {
    ...cluster,
    /** Queues an operator's request. */
    ask(kind: Intent['kind'], more: Partial<Intent> = {}): void {
      const at = cluster.clock.now();
      cluster.sim.intents.push({ id: `${kind} ${at}`, kind, by: 'ops', at, reason: null, until: null, ...more });
    },
    stack: () => cluster.status().stacks?.[0],
    /** Sorted. */
    images: async () => (await services()).map(({ image }) => image).sort(),
    /** Service → its version index, which every update changes. */
    versions: async () => Object.fromEntries((await services()).map(({ name, version }) => [name, version])),
  };
}
