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
  median: z.number().describe('The median'),
  max: z.number().describe('The maximum'),
});

const timeline = z.strictObject({
  seed: z.int().describe('Seed of the plotted schedule: one that violated an invariant, otherwise the longest'),
  everyMs: z.int().describe('Time span of each value, ms'),
  rows: z
    .array(
      z.strictObject({
        name: z.string().describe('Name of the row'),
        of: z.enum(['margin', 'pool', 'service']).describe('What is counted'),
        values: z
          .array(z.int().nullable())
          .describe('Minimum in each time span; if null: not yet created, or not observed'),
      }),
    )
    .describe('Managers above the quorum; serving nodes per pool; running tasks per service'),
  happenings: z
    .array(z.strictObject({ at: z.int().describe('When'), what: z.string().describe('The fault or change') }))
    .describe('Events in chronological order'),
});

const cluster = z.strictObject({
  name: z.string().describe("The cluster's name"),
  declared: z.enum(PROVIDER_KINDS).describe('The provider in the cluster spec'),
  places: z.array(z.string()).describe('Locations of the spec versions, as path:line, in order'),
  assumptions: z.array(z.string()).describe('Where the simulation deviates from the spec'),
  schedules: z.int().describe('How many schedules were simulated'),
  seed: z.int().describe('Seed of the first schedule; incremented for each further one'),
  convergedIn: z.int().describe('Schedules in which the last version was reached'),
  converge: spread.nullable().describe('Time from the last spec change until the cluster converged; if null: never'),
  steps: spread.describe('Steps that took effect'),
  lowestMargin: z
    .int()
    .nullable()
    .describe('Minimum of voting managers minus the Raft quorum, since first Ready; if null: never Ready'),
  services: z
    .array(
      z.strictObject({
        name: z.string().describe('Service name'),
        wanted: z.int().describe('Desired tasks'),
        least: z.int().describe('Fewest running tasks after first reaching the desired count'),
        blinkedIn: z.int().describe('Schedules in which it ran fewer tasks than desired'),
      }),
    )
    .describe('Sample services, because a spec has none'),
  holds: z
    .array(
      z.strictObject({
        reason: z.enum(HOLD_REASONS).describe('See failure modes'),
        schedules: z.int().describe('Number of schedules'),
      }),
    )
    .describe('Holds that occurred'),
  ends: z
    .array(
      z.strictObject({
        phase: z.enum(PHASES).describe('The phase'),
        schedules: z.int().describe('Number of schedules'),
      }),
    )
    .describe('State of the cluster long after the last fault'),
  broken: z
    .array(
      z.strictObject({
        seed: z.int().describe('Seed of the schedule'),
        invariant: z.string().describe('Name of the invariant'),
        at: z.int().describe('When'),
        why: z.string().describe('Cause of the violation'),
      }),
    )
    .describe('Invariant violations: each is a defect of skep'),
  trace: z.array(z.string()).nullable().describe('Trace of the first schedule that violated an invariant'),
  timeline,
});
export type SimulatedCluster = z.output<typeof cluster>;
export type Timeline = z.output<typeof timeline>;

/** Output of `skep simulate -o json`. Stable: fields may be added, but are never changed or removed. */
export const simulationReportSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1'),
  kind: z.literal('SimulationReport'),
  simulated: z.literal(true).describe('The results are simulated'),
  clusters: z.array(cluster),
});
export type SimulationReport = z.output<typeof simulationReportSchema>;
