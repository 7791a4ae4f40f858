import { fail, ok, type Result } from '../../../base/result.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { type AsyncResult, type Problem, refused } from '../../../model/problem.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { SwarmRef } from '../../refs.ts';
import { readAgentPoll, startAgentPoll } from '../table/poll.ts';
import { type Report, readReports } from '../table/report.ts';
import { readHead, readView, type ViewHead } from '../table/view.ts';
import { poll, type TableSwarmOptions } from './swarm-options.ts';

/**
 * A node's report, and whether it was written after the poll that requested it. Only a fresh report may justify a
 * removal.
 */
export interface SeenReport {
  readonly report: Report;
  readonly isFresh: boolean;
}

interface LastReport {
  /** Null if there is no readable report. */
  readonly report: Report | null;
  /** The node missed the last poll. */
  readonly isBehind: boolean;
  /** The node missed so many polls that skep no longer waits for it. */
  readonly isUnresponsive: boolean;
}

/** A node is unresponsive after more consecutive missed polls than this. An agent restart takes less time. */
const MAX_MISSED_POLLS = 3;
/**
 * How long to wait for an unresponsive node: two loop iterations of an agent that has recovered. Its old report does
 * not count as fresh.
 */
const UNRESPONSIVE_TIMEOUT_MS = 2_000;

/** A controller polls at least once in each resync period, which is one minute by default. */
const MAX_POLL_AGE_MS = 180_000;

export interface AgentPoller {
  /**
   * Starts a poll and returns when every machine that has ever reported responds, or on timeout. Unresponsive machines
   * get a shorter timeout. Results are in the order of `machines`, with null for a machine that has never reported.
   * A caller without a term gets the responses to the latest poll, unless it sets `asksNodes`.
   */
  reports(
    ref: SwarmRef,
    machines: readonly MachineId[],
    signal: AbortSignal,
  ): AsyncResult<readonly (SeenReport | null)[]>;
  /** Returns a machine's last report and how far it lags behind the polls. */
  last(cluster: ClusterName, machine: MachineId, signal: AbortSignal): AsyncResult<LastReport>;
  /** Returns the view for the poll that `reports` started. Each further call starts a new poll. */
  view(ref: SwarmRef, signal: AbortSignal): AsyncResult<SwarmView>;
  /** Returns the last view, however old. It says where the nodes were, and not that they still respond. */
  lastView(ref: SwarmRef, signal: AbortSignal): AsyncResult<SwarmView>;
}

export function createAgentPoller(options: TableSwarmOptions): AgentPoller {
  const { table, arnOf, times } = options;
  /** Polls that `reports` started and `view` has not consumed yet. */
  const pendingPolls = new Map<string, number>();
  /** A read-only observation in the controller's process must not consume the controller's poll. */
  const keyOf = ({ cluster, term }: SwarmRef): string => (term === undefined ? `${cluster} read-only` : cluster);

  /**
   * A command polls under the stored term, which neither fences nor replaces the controller. If its credentials may only
   * read, or another poll came first, the latest poll serves, unless it is too old to describe the nodes as they are now.
   */
  async function pollForCommand({ cluster, asksNodes }: SwarmRef, signal: AbortSignal): AsyncResult<number> {
    const latest = await readAgentPoll(table, cluster, signal);
    if (!latest.ok) return latest;
    if (latest.value === null || !asksNodes) return ok(latest.value?.look ?? 0);
    const now = options.clock.now();
    const { look, term, managers, at = now } = latest.value;
    const started = await startAgentPoll(table, cluster, term, signal, managers, now);
    if (started.ok) return ok(started.value.look);
    if (started.problem.kind === 'conflict') return ok(look + 1);
    if (started.problem.kind !== 'refused') return started;
    if (now - at <= MAX_POLL_AGE_MS) return ok(look);
    return refused(
      `the state of the nodes of ${cluster} is unknown: no controller has polled them since ${formatUtcTime(at)}, and these credentials may not (dynamodb:PutItem)`,
    );
  }

  async function startPoll(ref: SwarmRef, signal: AbortSignal): AsyncResult<number> {
    const { cluster, term, spec } = ref;
    if (term === undefined) return pollForCommand(ref, signal);
    const started = await startAgentPoll(table, cluster, term, signal, spec?.spec.managers.count, options.clock.now());
    if (started.ok) return ok(started.value.look);
    if (started.problem.kind !== 'conflict') return started;
    // A poll that another process started during this call is equally valid, unless it has a newer term.
    const other = await readAgentPoll(table, cluster, signal);
    if (!other.ok) return other;
    return other.value && other.value.term <= term ? ok(other.value.look) : started;
  }

  return {
    async reports(ref, machines, signal) {
      const { cluster } = ref;
      if (machines.length === 0) return ok([]); // nobody would respond, and a poll would recreate a deleted cluster's items
      const started = await startPoll(ref, signal);
      if (!started.ok) return started;
      const pollId = started.value;
      pendingPolls.set(keyOf(ref), pollId);
      const arns = machines.map((id) => arnOf(cluster, id));
      const startedAt = options.clock.monotonic();
      const isAwaited = (report: Report): boolean => {
        const behind = pollId - report.look;
        return behind > MAX_MISSED_POLLS ? options.clock.monotonic() - startedAt < UNRESPONSIVE_TIMEOUT_MS : behind > 0;
      };
      let last: readonly Result<Report | null, Problem>[] = [];
      const outcome = await poll(
        options,
        times.responseTimeoutMs,
        async () => {
          const result = await readReports(table, cluster, arns, signal);
          if (!result.ok) return result;
          last = result.value;
          return last.some((entry) => entry.ok && entry.value && isAwaited(entry.value)) ? null : 'all';
        },
        signal,
      );
      if (outcome !== null && outcome !== 'all') return outcome;
      return ok(last.map((entry) => (entry.ok && entry.value ? toSeenReport(entry.value, pollId) : null)));
    },

    async last(cluster, machine, signal) {
      const latestPoll = await readAgentPoll(table, cluster, signal);
      if (!latestPoll.ok) return latestPoll;
      const reports = await readReports(table, cluster, [arnOf(cluster, machine)], signal);
      if (!reports.ok) return reports;
      const [entry] = reports.value;
      const report = entry?.ok ? entry.value : null;
      const behind = (latestPoll.value?.look ?? 0) - (report?.look ?? 0);
      return ok({ report, isBehind: behind > 0, isUnresponsive: behind > MAX_MISSED_POLLS });
    },

    async view(ref, signal) {
      const { cluster } = ref;
      const pending = pendingPolls.get(keyOf(ref));
      pendingPolls.delete(keyOf(ref));
      const started = pending === undefined ? await startPoll(ref, signal) : ok(pending);
      return started.ok ? awaitView(cluster, started.value, signal) : started;
    },

    lastView: ({ cluster }, signal) => awaitView(cluster, 0, signal),
  };

  async function awaitView(cluster: ClusterName, pollId: number, signal: AbortSignal): AsyncResult<SwarmView> {
    const response = await poll(options, times.responseTimeoutMs, () => viewOf(cluster, pollId, signal), signal);
    return (
      response ?? fail({ kind: 'unreachable', what: `the swarm of ${cluster}`, detail: 'no manager is reporting' })
    );
  }

  /** Null if the managers have not responded yet, or replaced the view during the read. */
  async function viewOf(cluster: ClusterName, pollId: number, signal: AbortSignal) {
    const head = await readHead(table, cluster, signal);
    if (!head.ok) return head;
    if (head.value === null || head.value.look < pollId) return null;
    const view = await readView(table, cluster, head.value, signal);
    return !view.ok && view.problem.kind === 'conflict' && !isReportedConflict(head.value) ? null : view;
  }
}

const isReportedConflict = ({ problem }: ViewHead): boolean => problem?.kind === 'conflict';

const toSeenReport = (report: Report, pollId: number): SeenReport => ({
  report,
  isFresh: report.look >= pollId,
});
