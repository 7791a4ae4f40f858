import { LABEL } from '../swarm/labels.ts';
import { withoutPin } from './pin.ts';

/**
 * A service with a home runs on one node only, since its data is there. skep keeps it there by a constraint on its living
 * service, and a label that says which constraint is skep's. So one object says where the data is, and never two nodes.
 */

/** The home of a service that must run nowhere for now. No host has such a name. */
export const NOWHERE = 'nowhere/its-data-moves';

/**
 * The pin of a service that must not start until its data is restored. No host has such a name. It is added to the
 * service's own constraints, so the service itself records that it waits.
 */
export const AWAITING_RESTORE = 'nowhere/awaiting-restore';

export const isAwaitingRestore = ({ constraints }: Pick<Placing, 'constraints'>): boolean =>
  constraints.includes(at(AWAITING_RESTORE));

/** The part of a service that says where it may run. */
export interface Placing {
  readonly constraints: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** What is changed on a living service. Left out: as it is. */
export interface Placement {
  /** The host name of the node to pin the service to. Null: remove skep's pin. */
  readonly home?: string | null;
  readonly replicas?: number;
}

/** The host name of that node. It stays when a server joins anew, and then it is another member. Null: it has none. */
export const homeOf = (labels: Readonly<Record<string, string>>): string | null =>
  labels[LABEL.home] === AWAITING_RESTORE ? null : (labels[LABEL.home] ?? null);

/** What skep puts on a service to keep it there. */
export const keptAt = (hostname: string): Placing => ({
  constraints: [at(hostname)],
  labels: { [LABEL.home]: hostname },
});

/** Somebody took the constraint out, or it was never there. */
export const isAway = ({ constraints, labels }: Placing): boolean => {
  const home = homeOf(labels);
  return home === null || !constraints.includes(at(home));
};

/** Without what skep added to keep the service with its data: its home, and the pin of a deployment. */
export function withoutHome(service: Placing): Placing {
  const { constraints, labels } = withoutPin(service);
  const { [LABEL.home]: home, ...rest } = labels;
  return home === undefined
    ? { constraints, labels }
    : { constraints: constraints.filter((c) => c !== at(home)), labels: rest };
}

/**
 * The only node that a service may run on, by a constraint of skep's or of people. Null: it may run on others, also when skep's label is still
 * there and somebody took the constraint out.
 */
export const homeIn = ({ constraints }: Pick<Placing, 'constraints'>): string | null =>
  isAwaitingRestore({ constraints })
    ? AWAITING_RESTORE
    : (constraints.flatMap((one) => HOSTNAME.exec(one)?.[1] ?? []).at(0) ?? null);

/** The service with another home. A constraint that people wrote stays theirs, and names the other node. */
export function withHome(before: Placing, hostname: string | null): Placing {
  const { constraints, labels } = withoutHome(before);
  if (hostname === null) return { constraints, labels };
  if (hostname !== AWAITING_RESTORE && constraints.some((one) => HOSTNAME.test(one)))
    return { constraints: constraints.map((one) => (HOSTNAME.test(one) ? at(hostname) : one)), labels };
  const kept = keptAt(hostname);
  return { constraints: [...constraints, ...kept.constraints], labels: { ...labels, ...kept.labels } };
}

const HOSTNAME = /^\s*node\.hostname\s*==\s*(\S+)\s*$/i;

const at = (hostname: string): string => `node.hostname==${hostname}`;
