import { describeProblem } from '../model/problem.ts';
import type { Founding } from '../providers/aws/table/founding.ts';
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
  memory: AgentState,
  onDone: () => void,
): (mail: NodeInbox, signal: AbortSignal) => Promise<void> {
  const { machine, clock, sink, failpoint, times } = agent;
  let before: string | null | undefined;
  let handled: string | null = null;
  /** The last failed appointment and its retry time, in ms on the monotonic clock. */
  let failed = { nonce: '', times: 0, until: 0 };
  /** The last completed appointment. An inbox that was read earlier may still contain it. */
  let founded = '';
  /**
   * The member, swarm and appointment for which `leaveUnpublishedSwarm` retained the swarm, to avoid rechecking on
   * every poll.
   */
  let settled = '';

  async function foundIt(founding: Founding, signal: AbortSignal): Promise<void> {
    const isAgain = failed.nonce === founding.nonce;
    if (founding.term < memory.term || founding.nonce === founded) return;
    if (isAgain && clock.monotonic() < failed.until) return;
    const swarm = await initializeSwarm(agent, founding, signal);
    if (swarm.ok) {
      founded = founding.nonce;
      sink.emit('SKP602', { what: swarm.value });
    } else {
      const count = isAgain ? failed.times + 1 : 1;
      const wait = Math.min(times.turnMs * 2 ** count, times.patienceMs);
      failed = { nonce: founding.nonce, times: count, until: clock.monotonic() + wait };
      sink.emit('SKP605', { what: `initializing the swarm: ${describeProblem(swarm.problem)}` });
    }
    memory.request = { id: founding.nonce, problem: swarm.ok ? null : swarm.problem };
    onDone();
  }

  /** An unpublished swarm can only have a single manager. */
  async function leaveLost(founding: Founding, signal: AbortSignal): Promise<void> {
    const { isManager, peers, nodeId } = memory.engine ?? {};
    const pair = `${nodeId} ${founding.swarm} ${founding.nonce}`;
    if (!isManager || (peers?.length ?? 1) > 1 || pair === settled) return;
    const end = await leaveUnpublishedSwarm(agent, founding, signal);
    if (end === 'kept') settled = pair;
    if (end !== 'left') return;
    sink.emit('SKP604', {
      what: founding.swarm
        ? `swarm ${founding.swarm} is the published one`
        : 'another node was chosen to initialize the swarm',
    });
    onDone();
  }

  async function carryOut(request: NodeRequest, founding: Founding | null, signal: AbortSignal): Promise<void> {
    failpoint('obey:before');
    const obeyed = await runRequest(agent, memory, request, { founding, before: before ?? null }, signal);
    failpoint('obey:after');
    handled = request.id;
    if (!obeyed.ok) sink.emit('SKP605', { what: `${request.verb}: ${describeProblem(obeyed.problem)}` });
    memory.request = { id: request.id, problem: obeyed.ok ? null : obeyed.problem };
    onDone();
  }

  return async ({ request, founding }, signal) => {
    if (before === undefined) before = request?.id ?? null;
    if (founding?.founder === machine && founding.swarm === null) await foundIt(founding, signal);
    else if (founding) await leaveLost(founding, signal);
    if (request && request.id !== handled) await carryOut(request, founding, signal);
  };
}
