import { z } from 'zod';

/** The move of a service and its data to another node. The record keeps it until the next move. */
export const moveSchema = z.object({
  /** The Docker service name. */
  service: z.string(),
  /** Node hostnames. */
  from: z.string(),
  to: z.string(),
  /** The names of the service's volumes. */
  sources: z.array(z.string()).readonly(),
  /** The replica count, which is 0 if the service was already stopped. */
  replicas: z.int(),
  /** Other services that share the volumes and move too, with their replica counts. */
  others: z.exactOptional(z.record(z.string(), z.int())),
  /** True if the destination had no volumes with these names, so whatever the move leaves there can be deleted. */
  isFresh: z.exactOptional(z.literal(true)),
  /** True if the service was not pinned to a node before the move. */
  wasUnpinned: z.exactOptional(z.literal(true)),
  /** When the move was requested, in ms since the epoch. */
  asked: z.number(),
  /** The downtime limit, in ms. */
  limitMs: z.number(),
  /** In this order. `return` and `tidy` follow a cancellation. */
  phase: z.enum(['copy', 'bring', 'stop', 'last-copy', 'last-bring', 'start', 'aside', 'return', 'tidy', 'over']),
  /** When the phase started. */
  since: z.number(),
  /** The number of completed copy rounds while the service ran, and when the current round started. */
  rounds: z.int(),
  roundAt: z.number(),
  /** How long the last round took, in ms. */
  roundMs: z.exactOptional(z.number()),
  /** The number of consecutive failures in this phase. */
  failures: z.int(),
  /** How many times the final copy was started. */
  finalCopies: z.exactOptional(z.int()),
  /** The latest snapshot. */
  copied: z.exactOptional(z.object({ id: z.string(), bytes: z.number() })),
  /** When skep began to stop the service. */
  stoppedAt: z.exactOptional(z.number()),
  /** The version of the stopped service. If it changes, the service may have been started. */
  version: z.exactOptional(z.number()),
  /** True: the destination has all the data, so the service may be pinned there. */
  isWhole: z.exactOptional(z.literal(true)),
  /** The node on which the move has just emptied the volumes. Omitted once `data` in the record says so. */
  emptied: z.exactOptional(z.string()),
  /** The downtime, in ms. */
  awayMs: z.exactOptional(z.number()),
  /** The last failure in this phase. */
  trouble: z.exactOptional(z.string()),
  /** Why the move was canceled or refused. */
  why: z.exactOptional(z.string()),
});

export type Move = Readonly<z.output<typeof moveSchema>>;

/** All services in the move, starting with the requested one. */
export const servicesInMove = ({ service, others = {} }: Pick<Move, 'service' | 'others'>): readonly string[] => [
  service,
  ...Object.keys(others),
];
