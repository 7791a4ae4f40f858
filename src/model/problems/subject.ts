import { z } from 'zod';

/** What a problem is about. Each subject is notified separately. */
export const subjectSchema = z.strictObject({
  kind: z.enum(['Node', 'Stack', 'Service', 'Controller', 'Field']).describe('The type of the subject'),
  name: z.string().describe('Its name'),
});
export type Subject = Readonly<z.output<typeof subjectSchema>>;

export const nodeSubject = (name: string): Subject => ({ kind: 'Node', name });
export const stackSubject = (name: string): Subject => ({ kind: 'Stack', name });
export const serviceSubject = (name: string): Subject => ({ kind: 'Service', name });
