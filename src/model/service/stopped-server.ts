import type { StackDeclaration } from '../cluster-spec/stacks-schema.ts';
import { userOf } from '../data/data-users.ts';
import type { CleanExit, ServiceView, SwarmView } from '../swarm/swarm-view.ts';

/**
 * With the restart condition `on-failure`, Docker never replaces a task that exited with 0, even if Docker itself has
 * stopped it. This file tells such a server from a script that has finished, which must not run again. An image or a
 * health check is no evidence: a seed may have the image of its database, and a migration may inherit a check. Pure.
 */

type Stacks = readonly Pick<StackDeclaration, 'name' | 'routes'>[];

/** No migration runs this long. */
export const MAX_ONE_SHOT_MS = 86_400_000;
/** After this time, an operator may rely on the service being down. */
const MAX_EXIT_AGE_MS = 3_600_000;
/** A server that exits by itself sooner than this would only do so again. */
const MIN_RUN_MS = 60_000;

const isRouted = ({ name }: ServiceView, stacks: Stacks): boolean =>
  stacks.some((stack) => stack.routes?.some(({ service }) => `${stack.name}_${service}` === name));

/** Whether the service publishes a port, or is a route's target. */
export const isExposed = (service: ServiceView, stacks: Stacks): boolean =>
  (service.ports ?? []).length + service.hostPorts.length > 0 || isRouted(service, stacks);

/** Counts the completed replicas of a route's target as given up. The reader of a swarm does not know the routes. */
export function withRoutedServers(swarm: SwarmView, stacks: Stacks = []): SwarmView {
  const isAffected = (service: ServiceView) => service.deployment?.done && isRouted(service, stacks);
  if (!swarm.services.some(isAffected)) return swarm;
  const services = swarm.services.map((service) => {
    if (!service.deployment || !isAffected(service)) return service;
    const { done = 0, givenUp = 0, ...facts } = service.deployment;
    return { ...service, deployment: { ...facts, givenUp: givenUp + done } };
  });
  return { ...swarm, services };
}

/** Whether replicas of the service have recently exited with 0, and each of them was certainly meant to keep running. */
export function isStoppedServer(service: ServiceView, stacks: Stacks, now: number): boolean {
  const { restart, restartMaxAttempts } = service;
  const { cleanExits = [], done } = service.deployment ?? {};
  if (cleanExits.length === 0 || done || restart !== 'on-failure' || restartMaxAttempts > 0) return false;
  const hasDatabaseFiles = Object.values(userOf(service).kinds).includes('exclusive');
  const wasServer = ({ isInterrupted, ranMs, hasContainer }: CleanExit): boolean =>
    isInterrupted ||
    (isExposed(service, stacks) && ranMs >= MIN_RUN_MS) ||
    (hasDatabaseFiles && hasContainer === true && ranMs > MAX_ONE_SHOT_MS);
  return cleanExits.every(wasServer) && cleanExits.some(({ at }) => now - at < MAX_EXIT_AGE_MS);
}
