import { z } from 'zod';
import { duration, nodesOrPercent } from './field-types.ts';

const maxSurge = nodesOrPercent()
  .meta({ examples: [1, '25%'] })
  .describe("Maximum nodes above the pool's count during a rollout. Rounds up");
const maxUnavailable = nodesOrPercent()
  .meta({ examples: [0, '10%'] })
  .describe('Maximum unavailable nodes per pool in a rollout, including those already down. Rounds down');
const settle = duration().describe(
  'How long everything must stay healthy before the next node is replaced; resets on any failure',
);
const drainTimeout = duration().describe('Timeout for draining a node');
const onDrainTimeout = z.enum(['Pause', 'Force']).describe('Pause: hold the drain. Force: continue anyway');
const canary = z
  .boolean()
  .describe('true: replace one node of a pool first, and wait until it is stable before replacing the rest');

// These two have no default here, because that would change the hash of every spec.
const moveData = z
  .boolean()
  .optional()
  .describe(
    'true: move services with their volumes to the new node, which stops them briefly. Needs spec.backups. If omitted: false',
  );
const maxDowntime = duration()
  .optional()
  .meta({ examples: ['10m'] })
  .describe(
    'With moveData: restart a service on its old node after this much downtime. If omitted: 5m. Only a running controller enforces it',
  );

/** The defaults of both counts, which `cross-field.ts` needs too. */
export const DEFAULT_MAX_SURGE = 1;
export const DEFAULT_MAX_UNAVAILABLE = 0;

export const rolloutSchema = z.strictObject({
  maxSurge: maxSurge.default(DEFAULT_MAX_SURGE),
  maxUnavailable: maxUnavailable.default(DEFAULT_MAX_UNAVAILABLE),
  settle: settle.default('30s'),
  drainTimeout: drainTimeout.default('15m'),
  onDrainTimeout: onDrainTimeout.default('Pause'),
  canary: canary.default(true),
  moveData,
  maxDowntime,
  rebalance: z.boolean().default(false).describe('true: rebalance replicated services after a rollout'),
});

/**
 * The fields are repeated because `rolloutSchema.partial()` would apply the defaults, and a pool would never inherit.
 */
export const poolRolloutSchema = z.strictObject({
  maxSurge: maxSurge.optional(),
  maxUnavailable: maxUnavailable.optional(),
  settle: settle.optional(),
  drainTimeout: drainTimeout.optional(),
  onDrainTimeout: onDrainTimeout.optional(),
  canary: canary.optional(),
  moveData,
  maxDowntime,
});
