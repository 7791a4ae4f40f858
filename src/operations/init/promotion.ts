import type { CandidateServer } from '../../install/managers/inspect-server.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { MANAGERS } from '../../model/ids.ts';
import { excludesManagers } from '../../model/swarm/constraints.ts';
import { controllerObstaclesOf, type InitFacts } from './facts.ts';
import { reasonTooOld } from './installed-controller.ts';

/** Decides whether a cluster's third server can make three managers of one manager and one worker. Pure. */

export interface Promotion {
  /** The entry of the existing worker. */
  readonly worker: HostEntry;
  /** The name of its pool. */
  readonly pool: string;
  /** The name of the third server. */
  readonly newcomer: string;
  /** Empty if the promotion changes no task. */
  readonly obstacles: readonly string[];
}

/** The second server of a cluster that has one manager and one worker. */
export function onlyWorkerOf({ spec }: ClusterSpec): HostEntry | undefined {
  const machines = spec.hosts?.machines ?? [];
  return spec.managers.count === 1 && machines.length === 2
    ? machines.find(({ pool }) => pool !== MANAGERS)
    : undefined;
}

/** Null unless this run adds the third server. */
export function findPromotion(facts: InitFacts, newcomers: readonly CandidateServer[]): Promotion | null {
  const { name, located, manager, worker: inspected, files, controllerVersion, replacement } = facts;
  const document = located?.document.spec;
  const worker = document && onlyWorkerOf(document);
  const pool = document?.spec.workers.find((each) => each.name === worker?.pool);
  const [newcomer] = newcomers;
  if (!document || !worker || !pool || !newcomer || newcomers.length > 1 || replacement) return null;
  const { managers } = document.spec;
  const member = manager.members.find((each) => each.name === worker.name);
  const servers = inspected ? [inspected, newcomer] : [newcomer];
  const labels = Object.keys({ ...pool.nodeLabels, ...managers.nodeLabels }).filter(
    (key) => pool.nodeLabels[key] !== managers.nodeLabels[key],
  );
  const obstacles = [
    files && reasonTooOld(name, controllerVersion),
    (!inspected || member?.state !== 'ready') && `${worker.name} is down or unreachable`,
    manager.services === null && "skep could not read the services' placement constraints",
    ...(manager.services ?? []).flatMap((service) =>
      service.constraints
        .filter((constraint) => excludesManagers([constraint]))
        .map((constraint) => `${service.name} has the constraint ${constraint}`),
    ),
    labels.length > 0 && `the pools ${pool.name} and ${MANAGERS} differ in the node label ${labels.join(', ')}`,
    managers.availability === 'Drain' && 'spec.managers.availability is Drain, so no node would run tasks',
    ...servers.flatMap((server) => [
      server.target !== manager.target &&
        `${server.name} has the processor ${server.processor}, but the controller's release is for ${manager.processor}`,
      ...controllerObstaclesOf(server, facts),
    ]),
  ].flatMap((obstacle) => obstacle || []);
  return { worker, pool: pool.name, newcomer: newcomer.name, obstacles };
}
