import { z } from 'zod';
import { duration, nodesOrPercent } from './field-types.ts';

const maxSurge = nodesOrPercent()
  .meta({ examples: [1, '25%'] })
  .describe('Nodes that a pool may have above its count during a rollout. Rounds up');
const maxUnavailable = nodesOrPercent()
  .meta({ examples: [0, '10%'] })
  .describe('Nodes that a pool may lack during a rollout; those already down count. Rounds down');
const settle = duration().describe(
  'How long all must be healthy before the next node is replaced; counts anew after every dip',
);
const drainTimeout = duration().describe('How long a drain may take');
const onDrainTimeout = z.enum(['Pause', 'Force']).describe('Pause: hold the drain. Force: go on all the same');
const canary = z.boolean().describe('true: replace one node of a pool first, and let it settle before the rest');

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
  rebalance: z.boolean().default(false).describe('true: spread replicated services again when a rollout is over'),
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
});
