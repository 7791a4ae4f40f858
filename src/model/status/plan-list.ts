import { z } from 'zod';
import { HOLD_REASONS } from '../hold.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { DATA_HOLD, MAJOR_UPGRADE_HOLD } from '../plan.ts';
import { holdSchema } from './problem-status.ts';
import { costSchema, forecastEstimate, forecastStep } from './status.ts';
import { time } from './time.ts';

const summary = z.strictObject({
  make: z.int().describe('Nodes created'),
  change: z.int().describe('Nodes changed in place; 1 if only their infrastructure changes'),
  takeAway: z.int().describe('Nodes removed'),
});

const difference = z.strictObject({
  sign: z.enum(['+', '-', '~', '!']).describe('+ created, - removed, ~ changed, ! cannot be changed'),
  subject: z.string().describe('The resource or field, e.g. pool web or spec.engine.version'),
  change: z.string().describe('Old and new value'),
});

const clusterPlan = z.strictObject({
  name: z.string().describe("The cluster's name"),
  provider: z.enum(PROVIDER_KINDS).describe("The cluster's provider"),
  simulated: z.boolean().describe('The cluster is simulated'),
  place: z.string().nullable().describe('Location of the spec, as path:line; if null: it was removed'),
  pending: z
    .boolean()
    .describe('True: skep would change something, or the spec requests something that skep cannot do'),
  summary,
  specChanges: z
    .array(difference)
    .describe('The fields that differ from the last accepted spec, without secret values. Empty for a new cluster'),
  differences: z.array(difference).describe('Differences between the desired and the actual state'),
  batches: z
    .array(z.array(forecastStep.required()))
    .describe('What skep will do: steps of one batch run at the same time'),
  isCut: z.boolean().describe('True: the forecast is truncated or stops at a wait, so summary counts only a part'),
  stop: z
    .strictObject({
      waits: z.array(z.string()).describe('What skep waits for after the last batch'),
      remainingNodes: z.array(z.string()).describe('Nodes that are then still to be replaced or upgraded'),
    })
    .optional()
    .describe('If present: the forecast stops at a wait whose end it cannot predict'),
  estimate: forecastEstimate.omit({ isCut: true }).describe('How long these steps take'),
  holds: z
    .array(
      z.strictObject({
        reason: z.enum([...HOLD_REASONS, MAJOR_UPGRADE_HOLD, DATA_HOLD]).describe('Reason code: see failure modes'),
        what: z.string().describe('What is held'),
        why: z.string().describe('Human-readable reason'),
        release: z.string().describe('The command, edit or event that clears the hold'),
        change: holdSchema.shape.change,
        ask: holdSchema.shape.ask,
      }),
    )
    .describe('Steps that are held now or later in the forecast'),
  cost: costSchema
    .extend({ change: z.number().describe('Change from the current cost; negative: a saving') })
    .optional()
    .describe('Machine cost after the plan; if absent: unchanged or unknown'),
  changeSets: z
    .array(z.string())
    .optional()
    .describe('Changes that CloudFormation would make. Only with --change-sets'),
  warnings: z.array(z.string()).describe('Spec settings that are valid but discouraged'),
  couldNotLook: z.array(z.string()).describe('What could not be observed: if not empty, the plan is unreliable'),
  notCompared: z
    .array(z.string())
    .describe('What the plan could not compare with the spec, as from a saved status or after a denied read'),
  deviations: z
    .array(z.string())
    .describe('Other observed differences from the spec, such as drift, another engine version or a failed stack'),
  digest: z.string().describe('Identical plans have the same digest'),
  observedAt: time('When skep observed the cluster'),
});

/** Output of `skep plan -o json`. Stable: fields may be added, but are never changed or removed. */
export const planListSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1'),
  kind: z.literal('PlanList'),
  pending: z.boolean().describe('True: at least one of the plans is pending'),
  summary,
  plans: z.array(clusterPlan),
});
export type PlanList = z.output<typeof planListSchema>;
