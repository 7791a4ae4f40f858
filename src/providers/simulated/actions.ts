import { ok, type Result } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { Availability } from '../../model/swarm/swarm-view.ts';
import { createActionHelpers } from './action-helpers.ts';
import { removeServices } from './containers.ts';
import { createMachineActions } from './machine-actions.ts';
import { gone } from './problems.ts';
import { bumpMemberVersion } from './raft.ts';
import { machineOf, memberOf } from './reach.ts';
import { createSwarmActions } from './swarm-actions.ts';
import { startServiceUpdate } from './updates.ts';
import { type WorldService, worldService } from './workload.ts';
import { nextId } from './world.ts';
import type { WorldStore } from './world-store.ts';

type ActionResult = Promise<Result<void, Problem>>;

/** Omitted fields get the defaults of `docker service create`. */
export interface NewService
  extends Partial<
    Omit<WorldService, 'id' | 'version' | 'name' | 'mode' | 'replicas' | 'forceUpdate' | 'update' | 'paused'>
  > {
  readonly name: string;
  /** The number of tasks, or one task on every node. */
  readonly replicas: number | 'global';
  /** The service is a job, whose tasks complete after `jobMs`. */
  readonly job?: boolean;
}

export interface MemberEdit {
  readonly availability?: Availability;
  /** Added to the node's labels; null removes a label. */
  readonly labels?: Readonly<Record<string, string | null>>;
}

/**
 * Failures and manual operations that change a world without the controller's knowledge. Each returns `gone` if its
 * target does not exist.
 */
export function createActions(worlds: WorldStore, signal: AbortSignal = new AbortController().signal) {
  const helpers = createActionHelpers(worlds, signal);
  const { onSwarm } = helpers;
  function editMember(cluster: ClusterName, machine: MachineId, request: MemberEdit): ActionResult {
    return onSwarm(cluster, (swarm, world) => {
      const node = machineOf(world, machine)?.membership?.node;
      const member = node ? memberOf(swarm, node) : undefined;
      if (!member) return gone(`the member on ${machine}`);
      if (request.availability) member.availability = request.availability;
      for (const [label, value] of Object.entries(request.labels ?? {})) {
        if (value === null) delete member.labels[label];
        else member.labels[label] = value;
      }
      bumpMemberVersion(swarm, member);
      return ok(undefined);
    });
  }

  return {
    ...createMachineActions(helpers),
    ...createSwarmActions(helpers),
    editMember,
    drainByHand: (cluster: ClusterName, machine: MachineId) => editMember(cluster, machine, { availability: 'drain' }),
    labelByHand: (cluster: ClusterName, machine: MachineId, labels: Readonly<Record<string, string | null>>) =>
      editMember(cluster, machine, { labels }),
    /**
     * `docker service create`, or `update` when the swarm has a service of this name. Docker cannot change the mode of
     * a service, so a service of another mode is removed first.
     */
    deployService: (cluster: ClusterName, request: NewService) =>
      onSwarm(cluster, (swarm, world) => {
        const { mode } = serviceFrom(request, '', 0);
        removeServices(world, swarm, (service) => service.name === request.name && service.mode !== mode);
        const existing = swarm.services.find(({ name }) => name === request.name);
        const service = serviceFrom(request, existing?.id ?? nextId(world), existing?.forceUpdate ?? 0);
        if (existing) delete existing.broken;
        else swarm.services.push(service);
        startServiceUpdate(swarm, existing ? Object.assign(existing, service) : service);
        return ok(undefined);
      }),
    removeService: (cluster: ClusterName, name: string) =>
      onSwarm(cluster, (swarm, world) => {
        removeServices(world, swarm, (service) => service.name === name);
        return ok(undefined);
      }),
  };
}

function serviceFrom({ replicas, job, ...request }: NewService, id: string, forceUpdate: number): WorldService {
  const scope = replicas === 'global' ? 'global' : 'replicated';
  const mode: WorldService['mode'] = job ? `${scope}-job` : scope;
  return worldService({ ...request, mode, replicas: replicas === 'global' ? null : replicas, id, forceUpdate });
}
