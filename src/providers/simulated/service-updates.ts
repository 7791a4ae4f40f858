import { ok, type Result } from '../../base/result.ts';
import type { NodeId } from '../../model/ids.ts';
import { withoutDigest } from '../../model/image-reference.ts';
import { withPin } from '../../model/policy/pin.ts';
import { type Placement, withPinnedNode } from '../../model/policy/pinned-node.ts';
import { withoutStopFirst, withStopFirst } from '../../model/policy/stop-first.ts';
import { withSurge } from '../../model/policy/surge.ts';
import type { Problem } from '../../model/problem.ts';
import type { RestartUpdate } from '../../model/service/restart.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { withDatabaseSetup } from '../swarm/database-setup.ts';
import type { ServiceRef, Swarm } from '../swarm-control.ts';
import { conflict, gone } from './problems.ts';
import { isGlobal, isJob } from './scheduler.ts';
import { startServiceUpdate } from './updates.ts';
import type { WorldService } from './workload.ts';
import type { WorldSwarm } from './world.ts';

/** Updates a service at the version that the planner observed. These functions mutate the swarm. */

export function constrain(swarm: WorldSwarm, ref: ServiceRef, { node, on }: { node: NodeId; on: boolean }) {
  return update(swarm, ref, (service) => {
    const { constraints, labels } = withSurge(service, node, on);
    Object.assign(service, { constraints: [...constraints], labels: { ...labels } });
  });
}

export function place(swarm: WorldSwarm, ref: ServiceRef, { home, replicas, database }: Placement) {
  return update(swarm, ref, (service) => {
    if (database && service.container) {
      service.container = withDatabaseSetup(service.container, database);
      service.image = withoutDigest(database.image);
    }
    const { constraints, labels } = home === undefined ? service : withPinnedNode(service, home);
    Object.assign(service, {
      constraints: [...constraints],
      labels: { ...labels },
      replicas: replicas ?? service.replicas,
    });
  });
}

export function rebalance(swarm: WorldSwarm, ref: ServiceRef) {
  return update(swarm, ref, (service) => {
    service.forceUpdate += 1;
  });
}

export function applyRestartUpdate(swarm: WorldSwarm, ref: ServiceRef, { pin, stopFirst, force }: RestartUpdate) {
  return update(swarm, ref, (service) => {
    if (pin !== undefined) Object.assign(service, withPin(service, pin));
    if (stopFirst !== undefined) setStopFirst(service, stopFirst);
    if (force) service.forceUpdate += 1;
  });
}

export function setStopFirst(service: WorldService, isOn: boolean): void {
  const spec = { Labels: service.labels, UpdateConfig: { Order: service.updateOrder } };
  const { Labels, UpdateConfig } = isOn ? withStopFirst(spec) : withoutStopFirst(spec);
  Object.assign(service, { labels: Labels, updateOrder: UpdateConfig.Order });
}

export function runJob(swarm: WorldSwarm, ref: ServiceRef, { due, replicas }: Parameters<Swarm['runJob']>[3]) {
  return update(swarm, ref, (service) => {
    service.forceUpdate += 1;
    service.labels = { ...service.labels, [LABEL.run]: due };
    if (!isGlobal(service)) service.replicas = replicas;
    // Each run of a job recreates all its tasks.
    if (isJob(service)) swarm.tasks = swarm.tasks.filter((task) => task.service !== service.id);
  });
}

function update(swarm: WorldSwarm, ref: ServiceRef, mutate: (service: WorldService) => void): Result<void, Problem> {
  const service = swarm.services.find(({ id }) => id === ref.id);
  if (!service) return gone(`service ${ref.id}`);
  if (service.version !== ref.version) return conflict(`service ${service.name}`);
  mutate(service);
  startServiceUpdate(swarm, service);
  return ok(undefined);
}
