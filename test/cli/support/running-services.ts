import { loadRelease } from '../../../src/controller/stacks/rollback-source.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import { observedServices } from '../../../src/operations/deploy/observed-stack.ts';
import type { createSimulatedController } from '../../support/planner/simulated-controller.ts';

interface RunningService {
  readonly environment: Readonly<Record<string, unknown>>;
  /** The names of its configs and secrets, which end with a digest of their content. */
  readonly contents: readonly string[];
}

/**
 * What the services of a stack in edition 2 have, by Compose service. A simulated service has only the hash of its
 * definition, so this reads the deployment that the controller saved in the swarm when it submitted that hash.
 */
export async function runningServicesOf(sim: ReturnType<typeof createSimulatedController>, stack: string) {
  const services: Record<string, RunningService> = {};
  for (const { name, labels } of observedServices(sim.status()) ?? []) {
    if (!name.startsWith(`${stack}_`)) continue;
    const wanted = { stack, service: name, hash: labels[LABEL.deployed] ?? '' };
    const saved = await loadRelease(sim.cluster, sim.provider, wanted, new AbortController().signal);
    if (!('rendered' in saved)) throw new Error(`the version of ${name} was not saved`);
    const { file } = saved.rendered;
    const key = name.slice(stack.length + 1);
    const contents = (['configs', 'secrets'] as const).flatMap((kind) =>
      ((file.services[key]?.[kind] ?? []) as { source: string }[]).map(
        ({ source }) => file[kind]?.[source]?.name ?? '',
      ),
    );
    services[key] = { environment: { ...file.services[key]?.environment }, contents };
  }
  return services;
}
