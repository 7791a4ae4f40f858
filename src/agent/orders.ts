import type { Result } from '../base/result.ts';
import type { NodeId, SwarmId } from '../model/ids.ts';
import { describeProblem, type Problem, refused } from '../model/problem.ts';
import type { SwarmView } from '../model/swarm/swarm-view.ts';
import { parseSwarmOperation, type SwarmOperation } from '../providers/aws/table/act.ts';
import type { Founding } from '../providers/aws/table/founding.ts';
import { claimOrder, completeOrder, type Order, readOrder } from '../providers/aws/table/order.ts';
import { type AgentOptions, type AgentState, msSinceFirstSeen } from './agent-options.ts';

/**
 * Executes the open order and writes the result. The leader's agent claims the order, and other managers' agents do so
 * only after a grace period. A claimed order is never executed again, even if this agent claimed it before a restart.
 */
export function createOrders(
  agent: AgentOptions,
  memory: AgentState,
): (mail: { readonly order: Order | null; readonly founding: Founding | null }, signal: AbortSignal) => Promise<void> {
  const { cluster, machine, table, node, clock, random, failpoint, sink, times } = agent;

  async function carryOut(order: Order, founded: SwarmId, signal: AbortSignal): Promise<void> {
    const waited = msSinceFirstSeen(memory, 'order', order.id, clock);
    if (waited > order.limitMs) return;
    const act = parseSwarmOperation(order.act);
    const seen = await node.look(signal);
    const isOurs = seen.ok && seen.value.id === founded;
    if (seen.ok && !isOurs) return; // a manager of another swarm must not carry out orders for this one
    const leads = isOurs && isLeader(seen.value, memory.engine?.nodeId ?? null) && !(act.ok && isAboutMe(act.value));
    if (!leads && waited < times.graceMs) return;

    const claimed: Order = { ...order, state: 'claimed', claim: random.id(12) };
    failpoint('claim-order:before');
    const taken = await claimOrder(table, cluster, order, claimed.claim ?? '', signal);
    failpoint('claim-order:after');
    if (!taken.ok && !(await isClaimedAs(claimed, signal))) return;
    const done = await perform(order, act, signal);
    failpoint('settle-order:before');
    const problem = done.ok ? null : done.problem;
    sink.emit('SKP606', { what: `${order.id}: ${problem ? describeProblem(problem) : 'done'}` });
    const version = done.ok ? done.value : null;
    const answer = { problem, through: machine, swarm: isOurs ? founded : null, version };
    await completeOrder(table, cluster, claimed, answer, signal); // if the table rejects this, the controller is no longer waiting
  }

  /** The response to a claim may have been lost. */
  async function isClaimedAs({ id, claim: by }: Order, signal: AbortSignal): Promise<boolean> {
    const now = await readOrder(table, cluster, signal);
    return now.ok && now.value?.id === id && now.value.state === 'claimed' && now.value.claim === by;
  }

  async function perform(order: Order, act: Result<SwarmOperation, Problem>, signal: AbortSignal) {
    if (!act.ok) return act;
    if (order.term < memory.term)
      return refused(`term ${order.term} is stale: the latest known term is ${memory.term}`);
    return node.act(act.value, signal);
  }

  /** A manager that is being demoted responds late or not at all, so another agent executes the demotion. */
  const isAboutMe = (act: SwarmOperation): boolean => act.verb === 'demote' && act.node === memory.engine?.nodeId;

  return async ({ order, founding }, signal) => {
    if (order?.state === 'open' && founding?.swarm) await carryOut(order, founding.swarm, signal);
  };
}

export const isLeader = ({ members }: SwarmView, node: NodeId | null): boolean =>
  members.some(({ id, manager }) => id === node && manager?.leader === true);
