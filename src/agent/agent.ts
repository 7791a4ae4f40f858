import { describeError } from '../base/events.ts';
import { describeProblem, type Problem } from '../model/problem.ts';
import { type AgentOptions, msSinceFirstSeen, newAgentState } from './agent-options.ts';
import { type NodeInbox, readNodeInbox, readSwarmInbox } from './inbox.ts';
import { createLatestOnlyQueue } from './latest-only-queue.ts';
import { createMembership } from './membership.ts';
import { createOrders } from './orders.ts';
import { createPollingReader } from './polling-reader.ts';
import { createReporting } from './reporting.ts';
import { createViews } from './views.ts';

/**
 * Runs a node's agent until `signal` aborts. The agent opens no port and makes no decisions about the cluster. It
 * reports its state and executes the controller's requests, both through the DynamoDB table. Rejects only on a bug in
 * skep.
 */
export async function runAgent(agent: AgentOptions, signal: AbortSignal): Promise<void> {
  const { cluster, machine, table, clock, random, sink, times } = agent;
  const stop = new AbortController();
  const onStop = (): void => stop.abort(signal.reason);
  signal.addEventListener('abort', onStop, { once: true });
  if (signal.aborted) onStop();
  const inner = stop.signal;

  const state = newAgentState();
  let fault: unknown = null;
  const createQueue = <T>(work: (item: T, signal: AbortSignal) => Promise<void>) =>
    createLatestOnlyQueue<T>(
      (item) => work(item, inner),
      (error) => {
        if (!inner.aborted) fault = error;
        stop.abort(error);
      },
    );
  let inbox: NodeInbox | null = null;
  const reporting = createQueue(createReporting(agent, state));
  const membership = createQueue(createMembership(agent, state, () => inbox && reporting.offer(inbox)));
  const orders = createQueue(createOrders(agent, state));
  const views = createQueue(createViews(agent, state));

  const nodeInboxReader = createPollingReader(table, clock);
  const swarmInboxReader = createPollingReader(table, clock);

  async function poll(): Promise<Problem | null> {
    const read = await readNodeInbox(nodeInboxReader, cluster, machine, inner);
    if (!read.ok) return read.problem;
    inbox = read.value;
    updateTerm(inbox.look, inbox.request, inbox.founding);
    // The request's timeout starts now, not when it is dequeued.
    if (inbox.request) msSinceFirstSeen(state, 'request', inbox.request.id, clock);
    reporting.offer(inbox);
    membership.offer(inbox);
    if (!state.engine?.isManager) return null;
    const swarmInbox = await readSwarmInbox(swarmInboxReader, cluster, inner);
    if (!swarmInbox.ok) return swarmInbox.problem;
    updateTerm(swarmInbox.value.order);
    if (swarmInbox.value.order) msSinceFirstSeen(state, 'order', swarmInbox.value.order.id, clock);
    orders.offer({ order: swarmInbox.value.order, founding: inbox.founding });
    views.offer({ ...inbox, ...swarmInbox.value });
    return null;
  }

  function updateTerm(...items: readonly ({ readonly term: number } | null)[]): void {
    state.term = Math.max(state.term, ...items.map((item) => item?.term ?? 0));
  }

  sink.emit('SKP601', { cluster, what: machine });
  try {
    for (let failures = 0; ;) {
      const problem = await poll();
      if (problem && failures === 0) sink.emit('SKP605', { what: describeProblem(problem) });
      failures = problem ? failures + 1 : 0;
      const lastChangeAt = Math.max(nodeInboxReader.changedAt(), swarmInboxReader.changedAt());
      const intervalMs = clock.monotonic() - lastChangeAt < times.idleAfterMs ? times.activePollMs : times.idlePollMs;
      const wait = Math.min(intervalMs * 2 ** failures, Math.max(times.maxBackoffMs, intervalMs));
      await clock.sleep(wait * (0.9 + 0.2 * random.next()), inner);
    }
  } catch (error) {
    if (!inner.aborted) throw error;
    if (fault) throw new Error(`the agent of ${machine}: ${describeError(fault)}`, { cause: fault });
  } finally {
    signal.removeEventListener('abort', onStop);
    stop.abort();
    await Promise.all([reporting, membership, orders, views].map((queue) => queue.idle()));
  }
}
