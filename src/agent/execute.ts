import type { Result } from '../base/result.ts';
import type { MachineId } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import type { SwarmView } from '../model/swarm/swarm-view.ts';
import type { SwarmOperation } from '../providers/aws/table/act.ts';
import type { SwarmRef } from '../providers/refs.ts';
import type { Swarm } from '../providers/swarm-control.ts';

/**
 * Executes an order through this manager, with the object versions that the plan was based on. Never reads newer ones.
 */
export function execute(
  swarm: Swarm,
  ref: SwarmRef,
  via: MachineId,
  operation: SwarmOperation,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  switch (operation.verb) {
    case 'set-node': {
      const { node: id, version, availability, labels } = operation;
      return swarm.setNode(ref, via, { id, version }, { availability, labels }, signal);
    }
    case 'promote':
      return swarm.promote(ref, via, { id: operation.node, version: operation.version }, signal);
    case 'demote':
      return swarm.demote(ref, via, { id: operation.node, version: operation.version }, signal);
    case 'remove':
      return swarm.remove(ref, via, operation.node, operation.force, signal);
    case 'set-swarm':
      return swarm.setSwarm(ref, via, operation.version, operation.options, signal);
    case 'constrain': {
      const against = { node: operation.against, on: operation.on };
      return swarm.constrain(ref, via, { id: operation.service, version: operation.version }, against, signal);
    }
    case 'rebalance':
      return swarm.rebalance(ref, via, { id: operation.service, version: operation.version }, signal);
    case 'run-job': {
      const { service: id, version, due, replicas } = operation;
      return swarm.runJob(ref, via, { id, version }, { due, replicas }, signal);
    }
  }
}

/** The current version of the object that the action changes, or null if it no longer exists. */
export function versionOf(view: SwarmView, operation: SwarmOperation): number | null {
  if (operation.verb === 'set-swarm') return view.version;
  const id = 'node' in operation ? operation.node : operation.service;
  return [...view.members, ...view.services].find((object) => object.id === id)?.version ?? null;
}
