import { z } from 'zod';

const nextStep = z.strictObject({
  text: z.string().describe('What to do, including the command'),
  command: z.string().optional().describe('Uppercase words are placeholders; if absent: the step has no command'),
  losesData: z.literal(true).optional().describe('Present only if the step can delete data or discard writes'),
});

export const nextStepsSchema = z
  .array(nextStep)
  .readonly()
  .optional()
  .describe('What an operator can do, safest first; if absent: there is no advice, or only as text');

/** The parts of the sentence `because`, which precedes them in a status. */
export const diagnosisFields = {
  cause: z.string().optional().describe('`because` without its advice; if absent: see `because`'),
  nextSteps: nextStepsSchema,
};
