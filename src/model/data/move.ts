import { z } from 'zod';

/** The move of a service and its data to another node. The record keeps it until the next move. */
export const moveSchema = z.object({
  /** As Docker names it. */
  service: z.string(),
  /** The host names of the nodes. */
  from: z.string(),
  to: z.string(),
  /** The names of its volumes. */
  sources: z.array(z.string()).readonly(),
  /** How many replicas it has: one, or none when it was stopped before. */
  replicas: z.int(),
  /** Others that use its volumes and so move with it: how many replicas each has. Left out: none. */
  others: z.exactOptional(z.record(z.string(), z.int())),
  /** True: the new node had no volume of these names, so what a move leaves there may go. */
  isFresh: z.exactOptional(z.literal(true)),
  /** When a person asked for it, in ms since the epoch. */
  asked: z.number(),
  /** The downtime limit, in ms. */
  limitMs: z.number(),
  /** In this order. `return` and `tidy` follow a cancellation. */
  phase: z.enum(['copy', 'bring', 'stop', 'last-copy', 'last-bring', 'start', 'aside', 'return', 'tidy', 'over']),
  /** When the phase began. */
  since: z.number(),
  /** The number of completed copy rounds while the service ran, and when the current round started. */
  rounds: z.int(),
  roundAt: z.number(),
  /** How long the last round took, in ms. */
  roundMs: z.exactOptional(z.number()),
  /** How often in a row the work of this phase failed. */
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
  /** The downtime, in ms. */
  awayMs: z.exactOptional(z.number()),
  /** Why the work of this phase failed the last time. */
  trouble: z.exactOptional(z.string()),
  /** Why the move was canceled or refused. */
  why: z.exactOptional(z.string()),
});

export type Move = Readonly<z.output<typeof moveSchema>>;

/** All services that move, the one that was asked for first. */
export const movingWith = ({ service, others = {} }: Pick<Move, 'service' | 'others'>): readonly string[] => [
  service,
  ...Object.keys(others),
];
