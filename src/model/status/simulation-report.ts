import { z } from 'zod';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { HOLD_REASONS } from '../hold.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { PHASES } from './status.ts';

/** The input and output of `skep simulate`. Times are in ms of virtual time. */

export interface SimulationRequest {
  /** Successive versions of one cluster's spec. */
  readonly versions: readonly ClusterSpec[];
  readonly schedules: number;
  /** The seed of the first schedule. It increments for each further schedule. */
  readonly seed: number;
}

const spread = z.strictObject({
  median: z.number().describe('The one in the middle'),
  max: z.number().describe('The largest'),
});

const timeline = z.strictObject({
  seed: z
    .int()
    .describe('Seed of the schedule that is drawn: one that broke a rule, otherwise the one that took longest'),
  everyMs: z.int().describe('How much time one value covers, ms'),
  rows: z
    .array(
      z.strictObject({
        name: z.string().describe('What it is about'),
        of: z.enum(['margin', 'pool', 'service']).describe('What is counted'),
        values: z
          .array(z.int().nullable())
          .describe('The lowest in each slice of time; null: not there yet, or unseen'),
      }),
    )
    .describe('Managers beyond the majority; nodes of each pool that serve; running tasks of each service'),
  happenings: z
    .array(
      z.strictObject({ at: z.int().describe('When'), what: z.string().describe('What went wrong or was changed') }),
    )
    .describe('In order'),
});

const cluster = z.strictObject({
  name: z.string().describe("The cluster's name"),
  declared: z.enum(PROVIDER_KINDS).describe('The provider that its document asks for'),
  places: z.array(z.string()).describe('Where its versions are, as path:line, in order'),
  assumptions: z.array(z.string()).describe('What was simulated otherwise than the document says'),
  schedules: z.int().describe('How many schedules were simulated'),
  seed: z.int().describe('Seed of the first schedule; each further one has the next number'),
  convergedIn: z.int().describe('Schedules in which the last version was reached'),
  converge: spread
    .nullable()
    .describe('Time from the last change of the document until the cluster was as declared; null: never'),
  steps: spread.describe('Steps that took effect'),
  lowestMargin: z
    .int()
    .nullable()
    .describe('Managers that could vote, less the majority of raft, from the first Ready on; null: never Ready'),
  services: z
    .array(
      z.strictObject({
        name: z.string().describe('Its name'),
        wanted: z.int().describe('Tasks that it should run'),
        least: z.int().describe('Fewest tasks that it ran after it once had all'),
        blinkedIn: z.int().describe('Schedules in which it ran fewer than it should'),
      }),
    )
    .describe('Sample services, because a spec has none'),
  holds: z
    .array(
      z.strictObject({
        reason: z.enum(HOLD_REASONS).describe('See failure modes'),
        schedules: z.int().describe('In how many'),
      }),
    )
    .describe('Holds that were met'),
  ends: z
    .array(z.strictObject({ phase: z.enum(PHASES).describe('The phase'), schedules: z.int().describe('In how many') }))
    .describe('State of the cluster long after the last fault'),
  broken: z
    .array(
      z.strictObject({
        seed: z.int().describe('Seed of the schedule'),
        invariant: z.string().describe('Name of the rule'),
        at: z.int().describe('When'),
        why: z.string().describe('What broke it'),
      }),
    )
    .describe('Rules that skep broke: a mistake of skep'),
  trace: z.array(z.string()).nullable().describe('The first schedule that broke a rule, line by line'),
  timeline,
});
export type SimulatedCluster = z.output<typeof cluster>;
export type Timeline = z.output<typeof timeline>;

/** Output of `skep simulate -o json`. Stable: fields may be added, but are never changed or removed. */
export const simulationReportSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1'),
  kind: z.literal('SimulationReport'),
  simulated: z.literal(true).describe('Nothing of it is real'),
  clusters: z.array(cluster),
});
export type SimulationReport = z.output<typeof simulationReportSchema>;
