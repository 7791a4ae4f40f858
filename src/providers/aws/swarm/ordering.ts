import { createGate, type Gate } from '../../../base/gate.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { AsyncResult, Problem } from '../../../model/problem.ts';
import type { SwarmRef } from '../../refs.ts';
import type { SwarmOperation } from '../table/act.ts';
import { abandonOrder, type Order, placeOrder, readOrder } from '../table/order.ts';
import { poll, type TableSwarmOptions, termOf } from './swarm-options.ts';

/**
 * Submits an order (a swarm write) to a cluster's managers and waits for the result. Orders are serialized per cluster.
 */
export function createOrderSender(
  options: TableSwarmOptions,
): (ref: SwarmRef, operation: SwarmOperation, signal: AbortSignal) => AsyncResult {
  const { table, random, times } = options;
  const gates = new Map<ClusterName, Gate>();
  const gateOf = (cluster: ClusterName): Gate => {
    const gate = gates.get(cluster) ?? createGate(1);
    gates.set(cluster, gate);
    return gate;
  };

  /** Per cluster, the last manager-initiated order that planning has already accounted for. */
  const acknowledged = new Map<ClusterName, string>();

  async function order(
    { cluster, term }: { cluster: ClusterName; term: number },
    operation: SwarmOperation,
    signal: AbortSignal,
  ) {
    const last = await readOrder(table, cluster, signal);
    if (!last.ok) return last;
    if (last.value && !isOrderFinished(last.value)) {
      // A previous controller left this order pending. The current plan predates its result, so replan.
      const finished = await waitForOrder(cluster, last.value.id, term, signal);
      return finished.ok ? fail<Problem>({ kind: 'conflict', what: `the swarm of ${cluster}` }) : finished;
    }
    if (last.value?.by !== undefined && acknowledged.get(cluster) !== last.value.id) {
      // A manager demoted itself, possibly after the swarm was observed.
      acknowledged.set(cluster, last.value.id);
      return fail<Problem>({ kind: 'conflict', what: `the swarm of ${cluster}` });
    }
    const id = random.id(12);
    const placed = await placeOrder(
      table,
      cluster,
      last.value,
      { id, term, act: operation, limitMs: times.startTimeoutMs },
      signal,
    );
    if (!placed.ok) return placed;
    const finished = await waitForOrder(cluster, id, term, signal);
    if (!finished.ok) return finished;
    return outcomeOf(cluster, finished.value);
  }

  /** Waits for the order to finish, and abandons it on timeout. Returns null if another order replaced it. */
  async function waitForOrder(cluster: ClusterName, id: string, term: number, signal: AbortSignal) {
    const waited = await poll(
      options,
      times.startTimeoutMs + times.executeTimeoutMs,
      async () => {
        const current = await readOrder(table, cluster, signal);
        return !current.ok || current.value?.id !== id || isOrderFinished(current.value) ? current : null;
      },
      signal,
    );
    if (waited) return waited.ok && waited.value?.id !== id ? ok(null) : waited;
    const current = await readOrder(table, cluster, signal);
    if (!current.ok) return current;
    if (current.value?.id !== id) return ok(null);
    if (isOrderFinished(current.value)) return current;
    const abandoned = await abandonOrder(table, cluster, current.value, term, signal);
    return abandoned.ok ? ok({ ...current.value, state: 'given-up' as const }) : abandoned;
  }

  return (ref, operation, signal) => {
    const fence = { cluster: ref.cluster, term: termOf(ref) };
    return gateOf(ref.cluster)(() => order(fence, operation, signal), signal);
  };
}

const isOrderFinished = ({ state }: Order): boolean => state === 'done' || state === 'given-up';

function outcomeOf(cluster: ClusterName, order: Order | null): Result<void, Problem> {
  const description = `the swarm of ${cluster}`;
  if (order?.answer) return order.answer.problem ? fail(order.answer.problem) : ok(undefined);
  if (order === null)
    return fail({ kind: 'unreachable', what: description, detail: 'the request was replaced by another one' });
  const detail =
    order.claim === null ? 'no manager accepted the request' : 'the manager that accepted the request did not respond';
  return fail({ kind: 'unreachable', what: description, detail });
}
