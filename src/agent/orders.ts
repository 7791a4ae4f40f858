import type { Result } from '../base/result.ts';
import type { NodeId, SwarmId } from '../model/ids.ts';
import { describeProblem, type Problem, refused } from '../model/problem.ts';
import type { SwarmView } from '../model/swarm/swarm-view.ts';
import { parseSwarmOperation, type SwarmOperation } from '../providers/aws/table/act.ts';
import type { FounderClaim } from '../providers/aws/table/founding.ts';
import { claimOrder, completeOrder, type Order, readOrder } from '../providers/aws/table/order.ts';
import { type AgentOptions, type AgentState, msSinceFirstSeen } from './agent-options.ts';

/**
 * Executes the open order and writes the result. The leader's agent claims the order, and other managers' agents do so
 * only after a grace period. A claimed order is never executed again, even if this agent claimed it before a restart.
 */
export function createOrders(
  agent: AgentOptions,
  state: AgentState,
): (
  inbox: { readonly order: Order | null; readonly founding: FounderClaim | null },
  signal: AbortSignal,
) => Promise<void> {
  const { cluster, machine, table, node, clock, random, failpoint, sink, times } = agent;

  async function handleOrder(order: Order, swarmId: SwarmId, signal: AbortSignal): Promise<void> {
    const waited = msSinceFirstSeen(state, 'order', order.id, clock);
    if (waited > order.limitMs) return;
    const operation = parseSwarmOperation(order.act);
    const view = await node.observe(signal);
    const isSameSwarm = view.ok && view.value.id === swarmId;
    if (view.ok && !isSameSwarm) return; // a manager of another swarm must not carry out orders for this one
    const isPreferredExecutor =
      isSameSwarm &&
      isLeader(view.value, state.engine?.nodeId ?? null) &&
      !(operation.ok && demotesThisNode(operation.value));
    if (!isPreferredExecutor && waited < times.graceMs) return;

    const claimed: Order = { ...order, state: 'claimed', claim: random.id(12) };
    failpoint('claim-order:before');
    const claimResult = await claimOrder(table, cluster, order, claimed.claim ?? '', signal);
    failpoint('claim-order:after');
    if (!claimResult.ok && !(await isClaimedAs(claimed, signal))) return;
    const result = await perform(order, operation, signal);
    failpoint('settle-order:before');
    const problem = result.ok ? null : result.problem;
    sink.emit('SKP606', { what: `${order.id}: ${problem ? describeProblem(problem) : 'done'}` });
    const version = result.ok ? result.value : null;
    const outcome = { problem, through: machine, swarm: isSameSwarm ? swarmId : null, version };
    await completeOrder(table, cluster, claimed, outcome, signal); // if the table rejects this, the controller is no longer waiting
  }

  /** The response to a claim may have been lost. */
  async function isClaimedAs({ id, claim: claimId }: Order, signal: AbortSignal): Promise<boolean> {
    const current = await readOrder(table, cluster, signal);
    return (
      current.ok && current.value?.id === id && current.value.state === 'claimed' && current.value.claim === claimId
    );
  }

  async function perform(order: Order, operation: Result<SwarmOperation, Problem>, signal: AbortSignal) {
    if (!operation.ok) return operation;
    if (order.term < state.term) return refused(`term ${order.term} is stale: the latest known term is ${state.term}`);
    return node.apply(operation.value, signal);
  }

  /** A manager that is being demoted responds late or not at all, so another agent executes the demotion. */
  const demotesThisNode = (operation: SwarmOperation): boolean =>
    operation.verb === 'demote' && operation.node === state.engine?.nodeId;

  return async ({ order, founding }, signal) => {
    if (order?.state === 'open' && founding?.swarm) await handleOrder(order, founding.swarm, signal);
  };
}

export const isLeader = ({ members }: SwarmView, node: NodeId | null): boolean =>
  members.some(({ id, manager }) => id === node && manager?.leader === true);
