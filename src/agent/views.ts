import type { Result } from '../base/result.ts';
import { canonicalJson, sha256 } from '../model/hash.ts';
import type { SwarmId } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import { readJoinInfo, writeJoinInfo } from '../providers/aws/table/join.ts';
import { writeView } from '../providers/aws/table/view.ts';
import { type AgentOptions, type AgentState, msSinceFirstSeen } from './agent-options.ts';
import type { NodeInbox, SwarmInbox } from './inbox.ts';
import { isLeader } from './orders.ts';

/**
 * Publishes the swarm view. The leader's agent does so for every observation request, on a node's wakeup and on any
 * change, and also keeps the join information current. Other managers' agents write their view or their error only if a
 * request is still unanswered after the grace period.
 */
export function createViews(
  agent: AgentOptions,
  memory: AgentState,
): (mail: NodeInbox & Omit<SwarmInbox, 'order'>, signal: AbortSignal) => Promise<void> {
  const { cluster, machine, table, node, clock, random, times } = agent;
  let lookedAt = Number.NEGATIVE_INFINITY;

  return async ({ look, founding, head, wakeup }, signal) => {
    if (!founding?.swarm) return;
    const now = look?.look ?? 0;
    const isWaitedFor = now > (head?.look ?? -1);
    const isRung = (wakeup?.ring ?? null) !== (head?.ring ?? null);
    const waited = isWaitedFor ? msSinceFirstSeen(memory, 'look', String(now), clock) : 0;
    if (!isWaitedFor && !isRung && clock.monotonic() - lookedAt < times.watchMs) return;
    lookedAt = clock.monotonic();
    const view = await node.look(signal);
    if (view.ok && view.value.id !== founding.swarm) return;
    const leads = view.ok && isLeader(view.value, memory.engine?.nodeId ?? null);
    const isNew = view.ok && sha256(canonicalJson(view.value)) !== head?.digest;
    const isWanted = leads ? isWaitedFor || isRung || isNew : isWaitedFor && waited >= times.graceMs;
    if (isWanted) {
      const by = { look: now, through: machine, ring: wakeup?.ring ?? null, parts: random.id(12), now: clock.now() };
      await writeView(table, cluster, head, by, view, signal); // rejected if another agent wrote first, whose view is sufficient
    }
    if (leads) await renewJoining(founding.swarm, signal);
  };

  /** Needed after a token rotation or a manager change. */
  async function renewJoining(swarm: SwarmId, signal: AbortSignal): Promise<Result<void, Problem> | undefined> {
    const invitation = await node.invitation(signal);
    if (!invitation.ok || invitation.value.swarm !== swarm) return;
    const { token: workerToken, managers: addresses } = invitation.value;
    const seen = await readJoinInfo(table, cluster, swarm, signal);
    if (!seen.ok) return;
    const { revision: _, ...known } = seen.value ?? { revision: 0 };
    if (canonicalJson(known) === canonicalJson({ addresses, workerToken })) return;
    return writeJoinInfo(table, cluster, swarm, seen.value, { addresses, workerToken }, signal);
  }
}
