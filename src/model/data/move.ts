import { z } from 'zod';
import { sha256 } from '../hash.ts';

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
  /** True if the destination had no volumes with these names, and no writer has run there, so whatever the move leaves there can be deleted. */
  isFresh: z.exactOptional(z.literal(true)),
  /** The volumes that the destination has listed with the label of a move. See `wasReceived` of a copy. */
  received: z.exactOptional(z.array(z.string()).readonly()),
  /** True if the service was not pinned to a node before the move. */
  wasUnpinned: z.exactOptional(z.literal(true)),
  /** When the move was requested, in ms since the epoch. */
  asked: z.number(),
  /**
   * Set if a rollout started the move, at `asked`. `lastRequest` is the time of the last operator's request that is done.
   * `isPostponed`: the move was canceled without downtime to give way to other work, and may start again.
   */
  rollout: z.exactOptional(z.object({ lastRequest: z.number(), isPostponed: z.exactOptional(z.literal(true)) })),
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
  /** Set once a final copy is in the repository: the version of the stopped service for which `copied` has every write. */
  finalVersion: z.exactOptional(z.number()),
  /** True: the cleanup removes no snapshot of a round, which may be the last copy. Set without a final copy, and to repeat `aside`. */
  keepsRounds: z.exactOptional(z.literal(true)),
  /** For a rollout's move, or the cleanup after any move: since when every attempt to observe its work has failed. */
  unobservedSince: z.exactOptional(z.number()),
  /** True: the destination has all the data, so the service may be pinned there. */
  isWhole: z.exactOptional(z.literal(true)),
  /** The node on which the move has just emptied the volumes. Omitted once `data` in the record says so. */
  emptied: z.exactOptional(z.string()),
  /**
   * After a failed phase `aside`: the host name that has the delivered data. Empty once other data has replaced that, or
   * a writer has run on the source since the switch.
   */
  dataOn: z.exactOptional(z.string()),
  /** True: it switched without its source although the service was updated or a job has run since the final copy. */
  isUncertain: z.exactOptional(z.literal(true)),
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

/** Whether the move has delivered its data, but could not set the files on its source aside. False for a move of skep 0.12. */
export const hasFailedAside = ({ phase, why, trouble, finalVersion }: Move): boolean =>
  phase === 'over' && why === undefined && trouble !== undefined && finalVersion !== undefined;

/** Operators' requests up to this time are done. A rollout's move must not swallow one that is still on its way. */
export const lastRequestOf = (move: Move | undefined): number => move?.rollout?.lastRequest ?? move?.asked ?? 0;

/** A rollout's attempt to move some volumes. It prevents a second one for the same machine spec. */
export const rolloutMoveSchema = z.object({
  volumes: z.array(z.string()).readonly(),
  /** Node hostnames. */
  from: z.string(),
  to: z.string(),
  /** The machine hash of the pool at that time. Empty for an operator's move, which only the hold for the address needs. */
  hash: z.string(),
  /** When the attempt started, and the last `skep retry --rollout` before it or 0, in ms since the epoch. */
  at: z.number(),
  retriedAt: z.number(),
  /** How often these volumes have given way to other work. `isPostponed`: this attempt has. */
  cancellations: z.int(),
  isPostponed: z.exactOptional(z.literal(true)),
  /** Why the volumes did not move. */
  why: z.exactOptional(z.string()),
});
export type RolloutMove = Readonly<z.output<typeof rolloutMoveSchema>>;

/** What a rollout asks of the planner of moves. */
export type MoveOrder =
  /** `since`: when the destination was launched, in ms since the epoch. */
  | {
      readonly kind: 'start';
      readonly service: string;
      readonly to: string;
      readonly limitMs: number;
      readonly since: number;
    }
  /** Repeats the phase `aside` of a move that has ended. */
  | { readonly kind: 'repeat-aside'; readonly move: Move }
  /** Like `cancel`, and the move no longer waits for work that cannot be observed. */
  | { readonly kind: 'abort'; readonly why: string }
  /** `postpone` applies only while the service runs, and `postpone-stop` only if it would be stopped next. */
  | { readonly kind: 'cancel' | 'postpone' | 'postpone-stop'; readonly why: string }
  /** The copy continues, but the service does not stop yet. */
  | { readonly kind: 'wait' };

/** The digest with which an operator confirms that clients no longer use the address of a rollout's source. */
export const addressDigestOf = ({ from }: Pick<RolloutMove, 'from'>): string =>
  sha256(`address of ${from}`).slice(0, 12);

export const DOWNTIME_PHASES: readonly Move['phase'][] = ['stop', 'last-copy', 'last-bring', 'start'];

/** Whether the move has stopped the service. Any other update of the service could start it. */
export const isStoppedByMove = ({ phase }: Move): boolean => phase === 'return' || DOWNTIME_PHASES.includes(phase);
