import { fail, ok, type Result } from '../base/result.ts';
import { describeProblem, type Problem, refused } from '../model/problem.ts';
import { DEFAULT_SWARM_SECURITY } from '../model/swarm/swarm-security.ts';
import type { FounderClaim } from '../providers/aws/table/founding.ts';
import { readJoinInfo } from '../providers/aws/table/join.ts';
import { type NodeRequest, REQUEST_VERBS } from '../providers/aws/table/request.ts';
import { rotateManagers } from '../providers/swarm/membership.ts';
import { type AgentOptions, type AgentState, msSinceFirstSeen } from './agent-options.ts';
import type { NodeInbox } from './inbox.ts';

/**
 * Executes the controller's request: join, leave, or force a new cluster. The next report has the result under the
 * request's ID. `before` is the request that this agent may have executed before a restart.
 */
export async function runRequest(
  agent: AgentOptions,
  state: AgentState,
  request: NodeRequest,
  { founding, before }: Pick<NodeInbox, 'founding'> & { readonly before: string | null },
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const { node, clock } = agent;
  if (request.term < state.term)
    return refused(`term ${request.term} is stale: the latest known term is ${state.term}`);
  if (msSinceFirstSeen(state, 'request', request.id, clock) > request.limitMs)
    return refused('the request has expired');
  const verb = REQUEST_VERBS.find((known) => known === request.verb);
  // Only a join is idempotent. A second leave would also leave the next swarm, and a second force-new would drop
  // managers that joined since.
  if (verb !== 'join' && request.id === before) return refused('the request was issued before this agent started');
  switch (verb) {
    case 'join':
      return join(agent, state, founding, signal);
    case 'leave':
      return node.leave(signal);
    case 'force-new':
      return node.forceNew(request.security ?? DEFAULT_SWARM_SECURITY, signal);
    case undefined:
      return refused(`this agent does not support "${request.verb}"`);
  }
}

async function join(
  { table, cluster, node, sink }: AgentOptions,
  state: AgentState,
  founding: FounderClaim | null,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const engine = await node.engine(signal);
  if (!engine.ok) return engine;
  if (engine.value.swarm === 'active' || engine.value.swarm === 'pending') return ok(undefined);
  if (!founding?.swarm) return refused('there is no swarm yet');
  const { swarm } = founding;
  const joining = await readJoinInfo(table, cluster, swarm, signal);
  if (!joining.ok) return joining;
  if (!joining.value) return refused(`the DynamoDB table has no join information for swarm ${swarm}`);
  const { addresses, workerToken: token, revision } = joining.value;
  const managers = rotateManagers(addresses, state.joins);
  state.joins += 1;
  const joined = await node.join({ swarm, token, managers }, signal);
  if (joined.ok) sink.emit('SKP603', { what: swarm });
  if (joined.ok || joined.problem.kind !== 'unreachable') return joined;
  const detail = `${managers[0]}, the first of ${managers.length} managers (revision ${revision}), did not accept this node: ${describeProblem(joined.problem)}`;
  return fail({ kind: 'unreachable', what: `swarm ${swarm}`, detail });
}
