import { z } from 'zod';
import { HOLD_REASONS } from '../hold.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { costSchema, forecastEstimate, forecastStep, holdSchema } from './status.ts';
import { time } from './time.ts';

const summary = z.strictObject({
  make: z.int().describe('Nodes made'),
  change: z.int().describe('Nodes that stay and are changed; 1 when only their infrastructure is'),
  takeAway: z.int().describe('Nodes removed'),
});

const clusterPlan = z.strictObject({
  name: z.string().describe("The cluster's name"),
  provider: z.enum(PROVIDER_KINDS).describe('Where it runs'),
  simulated: z.boolean().describe('Nothing of it is real'),
  place: z.string().nullable().describe('Where its document is, as path:line; null: it is gone'),
  pending: z
    .boolean()
    .describe('True: skep would change something, or the document asks for something that skep cannot do'),
  summary,
  differences: z
    .array(
      z.strictObject({
        sign: z.enum(['+', '-', '~', '!']).describe('+ made, - removed, ~ changed, ! cannot be changed'),
        subject: z.string().describe('What, e.g. pool web'),
        change: z.string().describe('From what to what'),
      }),
    )
    .describe('What differs between the declared and the real cluster'),
  batches: z
    .array(z.array(forecastStep.required()))
    .describe('What skep will do: steps of one batch run at the same time'),
  isCut: z.boolean().describe('True: the forecast is longer than what skep planned here'),
  estimate: forecastEstimate.omit({ isCut: true }).describe('How long these steps take'),
  holds: z
    .array(
      z.strictObject({
        reason: z.enum(HOLD_REASONS).describe('Why in one word: see failure modes'),
        what: z.string().describe('What is held'),
        why: z.string().describe('Why, in a sentence'),
        release: z.string().describe('The command, edit or event that releases it'),
        change: holdSchema.shape.change,
        ask: holdSchema.shape.ask,
      }),
    )
    .describe('Steps that are held now or later in the forecast'),
  cost: costSchema
    .extend({ change: z.number().describe('How much more that is than now; less than 0: it costs less') })
    .optional()
    .describe('What the machines cost afterwards; missing: as much as now, or not known'),
  changeSets: z
    .array(z.string())
    .optional()
    .describe('What CloudFormation says it would change. Only with --change-sets'),
  warnings: z.array(z.string()).describe('What its document allows and should better avoid'),
  couldNotLook: z.array(z.string()).describe('What could not be looked at: the plan is then no promise'),
  digest: z.string().describe('The same plan has the same digest'),
  observedAt: time('When skep looked at the cluster'),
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
