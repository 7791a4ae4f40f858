import { LABEL } from '../../../../src/model/swarm/labels.ts';
import type { WorldService } from '../../../../src/providers/simulated/workload.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { changesOf, type Trace } from '../../../../src/simulation/trace.ts';

/** Reads from a trace what happened to the services of the stack `shop`. */

export const entryIn = (world: World | null) => world?.record?.spec.spec.stacks?.find(({ name }) => name === 'shop');
export const servicesIn = (world: World | null): readonly WorldService[] =>
  (world?.swarms[0]?.services ?? []).filter(({ name }) => name.startsWith('shop_'));
export const serviceIn = (world: World | null, name: string) =>
  servicesIn(world).find((service) => service.name === name);
export const hashOf = (service: WorldService | undefined) => service?.labels[LABEL.deployed];
export const runningTasksOf = (world: World | null, { id }: WorldService) =>
  (world?.swarms[0]?.tasks ?? []).filter(
    (task) => task.service === id && task.state === 'running' && task.desired === 'running',
  );

/** Each time that a deployment gives an existing service another version. */
export const updatesIn = (trace: Trace) =>
  changesOf(trace, 'deploy').flatMap((change) =>
    servicesIn(change.after).flatMap((service) => {
      const previous = serviceIn(change.before, service.name);
      const isUpdate = previous && hashOf(previous) !== hashOf(service) && entryIn(change.before)?.edition === 2;
      return isUpdate ? { ...change, previous, service } : [];
    }),
  );

export const actsIn = ({ entries }: Trace, from: number, to: number) =>
  entries.flatMap((entry) => (entry.kind === 'act' && entry.at >= from && entry.at <= to ? entry : []));
