import { createGate, type Gate } from '../../../base/gate.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Answer, Problem } from '../../../model/problem.ts';
import type { SwarmRef } from '../../provider.ts';
import type { SwarmOperation } from '../table/act.ts';
import { abandonOrder, type Order, placeOrder, readOrder } from '../table/order.ts';
import { poll, type TableSwarmOptions, termOf } from './swarm-options.ts';

/**
 * Submits an order (a swarm write) to a cluster's managers and waits for the result. Orders are serialized per cluster.
 */
export function createOrderSender(
  options: TableSwarmOptions,
): (ref: SwarmRef, act: SwarmOperation, signal: AbortSignal) => Answer {
  const { table, random, times } = options;
  const lines = new Map<ClusterName, Gate>();
  const lineOf = (cluster: ClusterName): Gate => {
    const line = lines.get(cluster) ?? createGate(1);
    lines.set(cluster, line);
    return line;
  };

  /** Per cluster, the last manager-initiated order that planning has already accounted for. */
  const known = new Map<ClusterName, string>();

  async function order(
    { cluster, term }: { cluster: ClusterName; term: number },
    act: SwarmOperation,
    signal: AbortSignal,
  ) {
    const last = await readOrder(table, cluster, signal);
    if (!last.ok) return last;
    if (last.value && !isOrderFinished(last.value)) {
      // A previous controller left this order pending. The current plan predates its result, so replan.
      const ended = await end(cluster, last.value.id, term, signal);
      return ended.ok ? fail<Problem>({ kind: 'conflict', what: `the swarm of ${cluster}` }) : ended;
    }
    if (last.value?.by !== undefined && known.get(cluster) !== last.value.id) {
      // A manager demoted itself, possibly after the swarm was observed.
      known.set(cluster, last.value.id);
      return fail<Problem>({ kind: 'conflict', what: `the swarm of ${cluster}` });
    }
    const id = random.id(12);
    const placed = await placeOrder(table, cluster, last.value, { id, term, act, limitMs: times.beginMs }, signal);
    if (!placed.ok) return placed;
    const ended = await end(cluster, id, term, signal);
    if (!ended.ok) return ended;
    return outcomeOf(cluster, ended.value);
  }

  /** Waits for the order to finish, and abandons it on timeout. Returns null if another order replaced it. */
  async function end(cluster: ClusterName, id: string, term: number, signal: AbortSignal) {
    const waited = await poll(
      options,
      times.beginMs + times.doMs,
      async () => {
        const now = await readOrder(table, cluster, signal);
        return !now.ok || now.value?.id !== id || isOrderFinished(now.value) ? now : null;
      },
      signal,
    );
    if (waited) return waited.ok && waited.value?.id !== id ? ok(null) : waited;
    const now = await readOrder(table, cluster, signal);
    if (!now.ok) return now;
    if (now.value?.id !== id) return ok(null);
    if (isOrderFinished(now.value)) return now;
    const given = await abandonOrder(table, cluster, now.value, term, signal);
    return given.ok ? ok({ ...now.value, state: 'given-up' as const }) : given;
  }

  return (ref, act, signal) => {
    const at = { cluster: ref.cluster, term: termOf(ref) };
    return lineOf(ref.cluster)(() => order(at, act, signal), signal);
  };
}

const isOrderFinished = ({ state }: Order): boolean => state === 'done' || state === 'given-up';

function outcomeOf(cluster: ClusterName, order: Order | null): Result<void, Problem> {
  const what = `the swarm of ${cluster}`;
  if (order?.answer) return order.answer.problem ? fail(order.answer.problem) : ok(undefined);
  if (order === null) return fail({ kind: 'unreachable', what, detail: 'the request was replaced by another one' });
  const detail =
    order.claim === null ? 'no manager accepted the request' : 'the manager that accepted the request did not respond';
  return fail({ kind: 'unreachable', what, detail });
}
