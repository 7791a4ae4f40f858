import { z } from 'zod';

export const isDirtyField = z
  .literal(true)
  .optional()
  .describe('The work tree had uncommitted changes; if absent: it had none, or that is unknown');

export const releaseStatusSchema = z.strictObject({
  commit: z.string().optional().describe('The commit from which it was released; if absent: none is known'),
  author: z.string().optional().describe('The commit author'),
  subject: z.string().optional().describe('The commit subject'),
  isDirty: isDirtyField,
  releasedBy: z.string().describe('Who ran skep deploy'),
});
