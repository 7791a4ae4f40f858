import { fail, ok } from '../base/result.ts';
import type { SwarmId } from '../model/ids.ts';
import { type AsyncResult, refused } from '../model/problem.ts';
import type { SwarmView } from '../model/swarm/swarm-view.ts';
import { type FounderClaim, publish, readFounding } from '../providers/aws/table/founding.ts';
import { readJoinInfo, writeJoinInfo } from '../providers/aws/table/join.ts';
import type { AgentOptions } from './agent-options.ts';

/**
 * Initializes the swarm as the appointed founder, or resumes an earlier attempt. Writes the join information first,
 * then publishes the swarm ID under the appointment's nonce. If another swarm is already published, this one has lost
 * the race: see `leaveUnpublishedSwarm`.
 */
export async function initializeSwarm(
  agent: AgentOptions,
  founding: FounderClaim,
  signal: AbortSignal,
): AsyncResult<SwarmId> {
  const { cluster, table, node, failpoint } = agent;
  const initialized = await ensureOwnSwarm(agent, founding, signal);
  if (!initialized.ok) return initialized;
  const invitation = await node.invitation(signal);
  if (!invitation.ok) return invitation;
  const { swarm, token: workerToken, managers: addresses } = invitation.value;
  const existing = await readJoinInfo(table, cluster, swarm, signal);
  if (!existing.ok) return existing;
  failpoint('write-joining:before');
  const writeResult = await writeJoinInfo(table, cluster, swarm, existing.value, { addresses, workerToken }, signal);
  if (!writeResult.ok) return writeResult;
  failpoint('publish-swarm:before');
  const published = await publish(table, cluster, founding, swarm, signal);
  failpoint('publish-swarm:after');
  if (published.ok) return ok(swarm);
  // The write may have succeeded although its response was lost, so read the item.
  const current = await readFounding(table, cluster, signal);
  if (!current.ok) return current;
  return current.value?.swarm === swarm ? ok(swarm) : fail(published.problem);
}

/** Initializes a swarm, or reuses the one from an earlier attempt if it is still empty. */
async function ensureOwnSwarm(agent: AgentOptions, { options }: FounderClaim, signal: AbortSignal): AsyncResult {
  const { node, failpoint } = agent;
  const engine = await node.engine(signal);
  if (!engine.ok) return engine;
  if (engine.value.swarm === 'inactive') {
    failpoint('found-swarm:before');
    const initResult = await node.initSwarm(options, signal);
    failpoint('found-swarm:after');
    return initResult;
  }
  const view = await node.observe(signal);
  if (!view.ok) return view;
  return isUntouched(view.value)
    ? ok(undefined)
    : refused('the node is already in a swarm that has other members or services');
}

/**
 * Leaves this node's unpublished swarm once another swarm is published or another founder is appointed. A swarm with
 * another member or a service is retained and reported instead.
 */
export async function leaveUnpublishedSwarm(
  { node, failpoint }: AgentOptions,
  founding: FounderClaim,
  signal: AbortSignal,
): Promise<'left' | 'kept' | 'unknown'> {
  const view = await node.observe(signal);
  if (!view.ok) return 'unknown';
  if (view.value.id === founding.swarm || !isUntouched(view.value)) return 'kept';
  failpoint('leave-lost:before');
  return (await node.leave(signal)).ok ? 'left' : 'unknown';
}

const isUntouched = ({ members, services }: SwarmView): boolean => members.length === 1 && services.length === 0;
