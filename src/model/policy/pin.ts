import { LABEL } from '../swarm/labels.ts';

/**
 * A deployment replaces tasks, and Docker may schedule the new ones on a node that has no data. So skep pins a service
 * with local data to its nodes until the new tasks run. The label `skep.pin` lists the constraints that skep added.
 */

interface Placing {
  readonly constraints: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** The constraints of the pin. Empty: the service is not pinned. */
export const pinOf = (labels: Placing['labels']): readonly string[] =>
  (labels[LABEL.pin] ?? '').split(' ').filter(Boolean);

/** Replaces the pin. An empty `pin` removes it. A constraint that the service already has stays the user's. */
export function withPin(service: Placing, pin: readonly string[]): Placing {
  const old = pinOf(service.labels);
  const constraints = service.constraints.filter((one) => !old.includes(one));
  const added = pin.filter((one) => !constraints.includes(one));
  const { [LABEL.pin]: _, ...labels } = service.labels;
  return added.length === 0
    ? { constraints, labels }
    : { constraints: [...constraints, ...added], labels: { ...labels, [LABEL.pin]: added.join(' ') } };
}

export const withoutPin = (service: Placing): Placing => (LABEL.pin in service.labels ? withPin(service, []) : service);
