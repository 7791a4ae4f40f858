import { ok } from '../../../base/result.ts';
import type { Swarm } from '../../swarm-control.ts';
import type { AgentPoller } from './agent-poller.ts';
import { createInit } from './init.ts';
import { createOrderSender } from './ordering.ts';
import { createRequestSender } from './requesting.ts';
import type { TableSwarmOptions } from './swarm-options.ts';

/**
 * Implements Swarm for nodes that are unreachable from outside. Reads use the agents' reports and views. Writes are
 * orders to the managers' agents, or requests to individual nodes. `via` and `through` are ignored: the leader's agent
 * executes orders, and the join details are in the table.
 */
export function createTableSwarm(options: TableSwarmOptions, poller: AgentPoller): Swarm {
  const order = createOrderSender(options);
  const request = createRequestSender(options);
  return {
    async observe(ref, machines, signal) {
      const members = machines.filter(({ engine }) => engine !== null && engine.swarm !== 'inactive');
      return members.length === 0 ? ok(null) : poller.view(ref, signal);
    },
    init: createInit(options),
    forceNew: (ref, machine, security, signal) => request(ref, machine, { verb: 'force-new', security }, signal),
    join: (ref, machine, _through, signal) => request(ref, machine, { verb: 'join' }, signal),
    leave: (ref, machine, signal) => request(ref, machine, { verb: 'leave' }, signal),
    setSwarm: (ref, _via, version, swarmOptions, signal) =>
      order(ref, { verb: 'set-swarm', version, options: swarmOptions }, signal),
    setNode: (ref, _via, { id: node, version }, { availability, labels }, signal) =>
      order(ref, { verb: 'set-node', node, version, availability, labels: { ...labels } }, signal),
    promote: (ref, _via, { id: node, version }, signal) => order(ref, { verb: 'promote', node, version }, signal),
    demote: (ref, _via, { id: node, version }, signal) => order(ref, { verb: 'demote', node, version }, signal),
    remove: (ref, _via, node, force, signal) => order(ref, { verb: 'remove', node, force }, signal),
    constrain: (ref, _via, { id: service, version }, { node: against, on }, signal) =>
      order(ref, { verb: 'constrain', service, version, against, on }, signal),
    rebalance: (ref, _via, { id: service, version }, signal) =>
      order(ref, { verb: 'rebalance', service, version }, signal),
    runJob: (ref, _via, { id: service, version }, { due, replicas }, signal) =>
      order(ref, { verb: 'run-job', service, version, due, replicas }, signal),
  };
}
