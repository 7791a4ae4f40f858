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

  const memory = newAgentState();
  let fault: unknown = null;
  const desk = <T>(work: (item: T, signal: AbortSignal) => Promise<void>) =>
    createLatestOnlyQueue<T>(
      (item) => work(item, inner),
      (error) => {
        if (!inner.aborted) fault = error;
        stop.abort(error);
      },
    );
  let mail: NodeInbox | null = null;
  const reporting = desk(createReporting(agent, memory));
  const membership = desk(createMembership(agent, memory, () => mail && reporting.offer(mail)));
  const orders = desk(createOrders(agent, memory));
  const views = desk(createViews(agent, memory));

  const [letters, papers] = [createPollingReader(table, clock), createPollingReader(table, clock)];

  async function turn(): Promise<Problem | null> {
    const read = await readNodeInbox(letters, cluster, machine, inner);
    if (!read.ok) return read.problem;
    mail = read.value;
    noteTerms(mail.look, mail.request, mail.founding);
    // The request's timeout starts now, not when it is dequeued.
    if (mail.request) msSinceFirstSeen(memory, 'request', mail.request.id, clock);
    reporting.offer(mail);
    membership.offer(mail);
    if (!memory.engine?.isManager) return null;
    const office = await readSwarmInbox(papers, cluster, inner);
    if (!office.ok) return office.problem;
    noteTerms(office.value.order);
    if (office.value.order) msSinceFirstSeen(memory, 'order', office.value.order.id, clock);
    orders.offer({ order: office.value.order, founding: mail.founding });
    views.offer({ ...mail, ...office.value });
    return null;
  }

  function noteTerms(...said: readonly ({ readonly term: number } | null)[]): void {
    memory.term = Math.max(memory.term, ...said.map((each) => each?.term ?? 0));
  }

  sink.emit('SKP601', { cluster, what: machine });
  try {
    for (let failures = 0; ; ) {
      const problem = await turn();
      if (problem && failures === 0) sink.emit('SKP605', { what: describeProblem(problem) });
      failures = problem ? failures + 1 : 0;
      const newsAt = Math.max(letters.changedAt(), papers.changedAt());
      const turnMs = clock.monotonic() - newsAt < times.awakeMs ? times.turnMs : times.restMs;
      const wait = Math.min(turnMs * 2 ** failures, Math.max(times.patienceMs, turnMs));
      await clock.sleep(wait * (0.9 + 0.2 * random.next()), inner);
    }
  } catch (error) {
    if (!inner.aborted) throw error;
    if (fault) throw new Error(`the agent of ${machine}: ${describeError(fault)}`, { cause: fault });
  } finally {
    signal.removeEventListener('abort', onStop);
    stop.abort();
    await Promise.all([reporting, membership, orders, views].map((each) => each.idle()));
  }
}
