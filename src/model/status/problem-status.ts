import { z } from 'zod';
import { FORMER_HOLD_REASONS, HOLD_REASONS, HOLD_RELEASE_INTENTS } from '../hold.ts';
import { HOST_CONDITIONS } from '../hosts/host-conditions.ts';
import { NETWORK_FAULTS } from '../network.ts';
import { NOTICE_KINDS } from '../problems/catalog.ts';
import { DRIFT_ALERTS } from '../resource-drift.ts';
import { nextStepsSchema } from './next-steps-schema.ts';
import { subjectSchema } from './subject-schema.ts';
import { time } from './time.ts';

/** The parts of a status that report something wrong, each with its advice. */

export const holdSchema = z.strictObject({
  reason: z.enum([...HOLD_REASONS, ...FORMER_HOLD_REASONS]).describe('Reason code: see docs/holds.md'),
  what: z.string().describe('What is held'),
  why: z.string().describe('Human-readable reason'),
  since: time('When the hold started'),
  opensAt: time('For OutsideWindow: when the next window opens; if absent: never, or another hold').optional(),
  release: z.string().describe('The command, edit or event that clears the hold'),
  nextSteps: nextStepsSchema,
  change: z
    .string()
    .optional()
    .describe('The value for skep confirm NAME --change; if absent: the hold is not for a change'),
  ask: z
    .enum(HOLD_RELEASE_INTENTS)
    .optional()
    .describe('Which request of an operator releases the hold; if absent: none'),
  beginsDeletion: z
    .literal(true)
    .optional()
    .describe('Present only if clearing the hold starts the grace period before skep deletes the cluster'),
  isWished: z.literal(true).optional().describe('Present only if an operator requested the hold, e.g. with skep abort'),
  isReleasing: z.literal(true).optional().describe('Present only if skep release paused the cluster'),
  machine: z.string().optional().describe('For LocalDataHeld: the machine that has the data'),
  group: z.string().optional().describe('For StackNeedsHuman: the Auto Scaling group that someone deleted'),
  toKeep: z
    .string()
    .optional()
    .describe('For a deletion that awaits confirmation: how to cancel it and retain the cluster'),
});

export const driftSchema = z.strictObject({
  what: z.string().describe('What drifted, e.g. a node'),
  difference: z.string().describe('How it differs from the spec'),
  answer: z.string().describe('What skep does about it, or what the operator can do'),
  nextSteps: nextStepsSchema,
  stack: z.string().optional().describe('The CloudFormation stack of a resource whose drift skep only reports'),
  reason: z
    .enum(DRIFT_ALERTS)
    .optional()
    .describe('The problem as which it is notified; if absent: Drifted, which is not'),
  count: z.int().describe('Consecutive earlier corrections by skep'),
  since: time('When the drift was first observed'),
});

export const noticeSchema = z.strictObject({
  kind: z.enum(NOTICE_KINDS).describe('The type of potential problem: see docs/reference/problems.md'),
  subject: subjectSchema.optional().describe('What it is about; if absent: the cluster, or several subjects'),
  condition: z.enum(HOST_CONDITIONS).optional().describe('For HostSick: the host condition'),
  what: z.string().describe('What was observed'),
  cure: z.string().describe('How to prevent the problem'),
  nextSteps: nextStepsSchema,
  change: z
    .string()
    .optional()
    .describe('For DiskKept: the value for skep confirm NAME --change, which deletes the disk'),
});

export const unreachedSchema = z.strictObject({
  kind: z.enum(NETWORK_FAULTS).describe('Fault type: see docs/guides/networks.md'),
  nodes: z.array(z.string()).describe('Nodes that are affected by the fault, or that cause it'),
  service: z.string().nullable().describe('The affected service; if null: not specific to one'),
  what: z.string().describe('What was observed'),
  answer: z.string().describe('What skep does about it, or what the operator can do'),
  nextSteps: nextStepsSchema,
  since: time('When the fault started'),
});
