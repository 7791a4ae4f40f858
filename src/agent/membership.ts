import { describeProblem } from '../model/problem.ts';
import type { FounderClaim } from '../providers/aws/table/founding.ts';
import type { NodeRequest } from '../providers/aws/table/request.ts';
import type { AgentOptions, AgentState } from './agent-options.ts';
import { initializeSwarm, leaveUnpublishedSwarm } from './founding.ts';
import type { NodeInbox } from './inbox.ts';
import { runRequest } from './run-request.ts';

/**
 * Joins this node to its swarm or removes it, one request at a time.
 * @param onDone called when there is a new result to report
 */
export function createMembership(
  agent: AgentOptions,
  state: AgentState,
  onDone: () => void,
): (inbox: NodeInbox, signal: AbortSignal) => Promise<void> {
  const { machine, clock, sink, failpoint, times } = agent;
  let requestIdAtStartup: string | null | undefined;
  let lastHandledId: string | null = null;
  /** The last failed appointment and its retry time, in ms on the monotonic clock. */
  let lastFailure = { nonce: '', times: 0, until: 0 };
  /** The last completed appointment. An inbox that was read earlier may still contain it. */
  let completedNonce = '';
  /**
   * The member, swarm and appointment for which `leaveUnpublishedSwarm` retained the swarm, to avoid rechecking on
   * every poll.
   */
  let retainedKey = '';

  async function initializeAsFounder(founding: FounderClaim, signal: AbortSignal): Promise<void> {
    const isRetry = lastFailure.nonce === founding.nonce;
    if (founding.term < state.term || founding.nonce === completedNonce) return;
    if (isRetry && clock.monotonic() < lastFailure.until) return;
    const swarm = await initializeSwarm(agent, founding, signal);
    if (swarm.ok) {
      completedNonce = founding.nonce;
      sink.emit('SKP602', { what: swarm.value });
    } else {
      const count = isRetry ? lastFailure.times + 1 : 1;
      const wait = Math.min(times.activePollMs * 2 ** count, times.maxBackoffMs);
      lastFailure = { nonce: founding.nonce, times: count, until: clock.monotonic() + wait };
      sink.emit('SKP605', { what: `initializing the swarm: ${describeProblem(swarm.problem)}` });
    }
    state.request = { id: founding.nonce, problem: swarm.ok ? null : swarm.problem };
    onDone();
  }

  /** An unpublished swarm can only have a single manager. */
  async function leaveIfUnpublished(founding: FounderClaim, signal: AbortSignal): Promise<void> {
    const { isManager, peers, nodeId } = state.engine ?? {};
    const key = `${nodeId} ${founding.swarm} ${founding.nonce}`;
    if (!isManager || (peers?.length ?? 1) > 1 || key === retainedKey) return;
    const outcome = await leaveUnpublishedSwarm(agent, founding, signal);
    if (outcome === 'kept') retainedKey = key;
    if (outcome !== 'left') return;
    sink.emit('SKP604', {
      what: founding.swarm
        ? `swarm ${founding.swarm} is the published one`
        : 'another node was chosen to initialize the swarm',
    });
    onDone();
  }

  async function handleRequest(
    request: NodeRequest,
    founding: FounderClaim | null,
    signal: AbortSignal,
  ): Promise<void> {
    failpoint('membership:before');
    const result = await runRequest(agent, state, request, { founding, before: requestIdAtStartup ?? null }, signal);
    failpoint('membership:after');
    lastHandledId = request.id;
    if (!result.ok) sink.emit('SKP605', { what: `${request.verb}: ${describeProblem(result.problem)}` });
    state.request = { id: request.id, problem: result.ok ? null : result.problem };
    onDone();
  }

  return async ({ request, founding }, signal) => {
    if (requestIdAtStartup === undefined) requestIdAtStartup = request?.id ?? null;
    if (founding?.founder === machine && founding.swarm === null) await initializeAsFounder(founding, signal);
    else if (founding) await leaveIfUnpublished(founding, signal);
    if (request && request.id !== lastHandledId) await handleRequest(request, founding, signal);
  };
}
