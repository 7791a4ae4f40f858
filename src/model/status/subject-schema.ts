import { z } from 'zod';
import { SUBJECT_KINDS } from '../problems/subject.ts';

export const subjectSchema = z.strictObject({
  kind: z.enum(SUBJECT_KINDS).describe('The type of the subject'),
  name: z.string().describe('Its name'),
});
