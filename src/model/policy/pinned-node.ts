import type { DatabaseSetup } from '../data/version-change.ts';
import { LABEL } from '../swarm/labels.ts';
import { withoutPin } from './pin.ts';

/**
 * A pinned service (its "home") runs only on the node that has its data. skep adds a constraint to the running service,
 * and a label that identifies the constraint as skep's. A single object therefore records where the data is, and never
 * names two nodes.
 */

/** The pin of a service that must not run anywhere for now. Not a valid hostname. */
export const NOWHERE = 'nowhere/its-data-moves';

/**
 * The pin of a service that must not start until its data is restored. No host has such a name. It is added to the
 * service's own constraints, so the service itself records the pending restore.
 */
export const AWAITING_RESTORE = 'nowhere/awaiting-restore';

export const isAwaitingRestore = ({ constraints }: Pick<PlacementRules, 'constraints'>): boolean =>
  constraints.includes(hostnameConstraint(AWAITING_RESTORE));

/** The parts of a service that determine where it may run. */
export interface PlacementRules {
  readonly constraints: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** Changes to a running service. Omitted fields are unchanged. */
export interface Placement {
  /** The host name of the node to pin the service to. Null: remove skep's pin. */
  readonly home?: string | null;
  readonly replicas?: number;
  /** Starts a database with another major version. */
  readonly database?: DatabaseSetup;
}

/** The pinned node's hostname, which survives a rejoin, unlike its node ID. Null if the service is not pinned. */
export const pinnedNodeFromLabels = (labels: Readonly<Record<string, string>>): string | null =>
  labels[LABEL.home] === AWAITING_RESTORE ? null : (labels[LABEL.home] ?? null);

/** The constraint and label that pin a service to a node. */
export const pinToNode = (hostname: string): PlacementRules => ({
  constraints: [hostnameConstraint(hostname)],
  labels: { [LABEL.home]: hostname },
});

/** Whether the pin's constraint was removed or never added. */
export const lacksPinConstraint = ({ constraints, labels }: PlacementRules): boolean => {
  const pinnedNode = pinnedNodeFromLabels(labels);
  return pinnedNode === null || !constraints.includes(hostnameConstraint(pinnedNode));
};

/** Removes both the permanent pin and the temporary pin of a deployment. */
export function withoutPinnedNode(service: PlacementRules): PlacementRules {
  const { constraints, labels } = withoutPin(service);
  const { [LABEL.home]: pinnedNode, ...rest } = labels;
  return pinnedNode === undefined
    ? { constraints, labels }
    : { constraints: constraints.filter((c) => c !== hostnameConstraint(pinnedNode)), labels: rest };
}

/**
 * The only node that a service may run on, according to skep's or the user's constraint. Null if it may run elsewhere,
 * even when skep's label remains without its constraint.
 */
export const pinnedNodeFromConstraints = ({ constraints }: Pick<PlacementRules, 'constraints'>): string | null =>
  isAwaitingRestore({ constraints })
    ? AWAITING_RESTORE
    : (constraints.flatMap((constraint) => HOSTNAME.exec(constraint)?.[1] ?? []).at(0) ?? null);

/** Pins the service to another node. A hostname constraint written by the user is rewritten, and remains the user's. */
export function withPinnedNode(service: PlacementRules, hostname: string | null): PlacementRules {
  const { constraints, labels } = withoutPinnedNode(service);
  if (hostname === null) return { constraints, labels };
  if (hostname !== AWAITING_RESTORE && constraints.some((constraint) => HOSTNAME.test(constraint)))
    return {
      constraints: constraints.map((constraint) =>
        HOSTNAME.test(constraint) ? hostnameConstraint(hostname) : constraint,
      ),
      labels,
    };
  const pin = pinToNode(hostname);
  return { constraints: [...constraints, ...pin.constraints], labels: { ...labels, ...pin.labels } };
}

const HOSTNAME = /^\s*node\.hostname\s*==\s*(\S+)\s*$/i;

const hostnameConstraint = (hostname: string): string => `node.hostname==${hostname}`;
