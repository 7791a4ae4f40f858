import { ok, type Result } from '../base/result.ts';
import type { ClusterName, MachineId } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import { callAws } from '../providers/aws/problems.ts';
import { FOUNDING, type FounderClaim } from '../providers/aws/table/founding.ts';
import { decode, type ItemFormat } from '../providers/aws/table/item.ts';
import { foundingKey, orderKey, pollKey, requestKey, viewKey, wakeupKey } from '../providers/aws/table/keys.ts';
import { ORDER, type Order } from '../providers/aws/table/order.ts';
import { AGENT_POLL, type AgentPoll } from '../providers/aws/table/poll.ts';
import { type NodeRequest, REQUEST } from '../providers/aws/table/request.ts';
import type { Row } from '../providers/aws/table/row.ts';
import type { Table } from '../providers/aws/table/table.ts';
import { HEAD, type ViewHead } from '../providers/aws/table/view.ts';
import { WAKEUP, type Wakeup } from '../providers/aws/table/wakeup.ts';

/** The controller's requests to a node. A field is null if its item is missing or unreadable. */
export interface NodeInbox {
  readonly look: AgentPoll | null;
  readonly request: NodeRequest | null;
  readonly founding: FounderClaim | null;
}

/** The items that only managers may read. */
export interface SwarmInbox {
  readonly order: Order | null;
  readonly head: ViewHead | null;
  readonly wakeup: Wakeup | null;
}

export async function readNodeInbox(
  table: Pick<Table, 'read'>,
  cluster: ClusterName,
  machine: MachineId,
  signal: AbortSignal,
): Promise<Result<NodeInbox, Problem>> {
  const keys = [pollKey(cluster), requestKey(cluster, machine), foundingKey(cluster)];
  const rows = await callAws("this node's inbox", signal, () => table.read(keys, signal));
  if (!rows.ok) return rows;
  const [look, request, founding] = rows.value;
  return ok({
    look: decodeOrNull(AGENT_POLL, look),
    request: decodeOrNull(REQUEST, request),
    founding: decodeOrNull(FOUNDING, founding),
  });
}

export async function readSwarmInbox(
  table: Pick<Table, 'read'>,
  cluster: ClusterName,
  signal: AbortSignal,
): Promise<Result<SwarmInbox, Problem>> {
  const keys = [orderKey(cluster), viewKey(cluster), wakeupKey(cluster)];
  const rows = await callAws("the managers' inbox", signal, () => table.read(keys, signal));
  if (!rows.ok) return rows;
  const [order, head, wakeup] = rows.value;
  return ok({
    order: decodeOrNull(ORDER, order),
    head: decodeOrNull(HEAD, head),
    wakeup: decodeOrNull(WAKEUP, wakeup),
  });
}

/**
 * Null if the item is missing or has a newer format. The agent ignores such an item, and the controller gets no
 * response.
 */
function decodeOrNull<T>(format: ItemFormat<T>, row: Row | null | undefined): T | null {
  if (!row) return null;
  const decoded = decode(format, row);
  return decoded.ok ? decoded.value : null;
}
