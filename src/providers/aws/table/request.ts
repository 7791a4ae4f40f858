import { z } from 'zod';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import type { KnownSecurity } from '../../../model/swarm/swarm-security.ts';
import { type ItemFormat, writeItem } from './item.ts';
import { requestKey } from './keys.ts';
import type { Table } from './table.ts';

/** The operations that an agent performs on its own engine. An agent refuses an unknown verb in its report. */
export const REQUEST_VERBS = ['join', 'leave', 'force-new'] as const;

/** The controller's request to one node. The response is in the node's report, under the same ID. */
export interface NodeRequest {
  readonly id: string;
  readonly term: number;
  readonly verb: string;
  /** Deadline for the agent to start, in ms on its own clock from when it first saw the request. */
  readonly limitMs: number;
  /** For `force-new`: the security settings to preserve. Omitted by older controllers. */
  readonly security?: KnownSecurity;
}

export const REQUEST: ItemFormat<NodeRequest> = {
  what: 'the request to the node',
  format: 1,
  schema: z.object({
    id: z.string(),
    term: z.int(),
    verb: z.string(),
    limitMs: z.number(),
    security: z.exactOptional(z.object({ autolock: z.boolean(), rootRotations: z.number() })),
  }),
  columns: ({ id, term }) => ({ id, term }),
};

/**
 * Overwrites any earlier request, since all requests can be repeated or superseded. Fails with `conflict` if a newer
 * term wrote one.
 */
export function writeNodeRequest(
  table: Table,
  cluster: ClusterName,
  machine: MachineId,
  request: NodeRequest & { readonly verb: (typeof REQUEST_VERBS)[number] },
  signal: AbortSignal,
) {
  const condition = { atMost: { term: request.term }, orAbsent: true as const };
  return writeItem(table, requestKey(cluster, machine), REQUEST, request, condition, signal);
}
