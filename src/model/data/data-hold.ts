import { z } from 'zod';

/** The choices of an operator whose deployment is held because it could lose data. */
export const dataHoldSchema = z.object({
  problems: z.array(z.string()).describe('What would happen, and to which data'),
  advice: z.array(z.string()).describe('The edits that keep the data'),
  outcome: z.string().optional().describe('What a confirmation does; if absent: no confirmation allows the deployment'),
});

export type DataHold = z.output<typeof dataHoldSchema>;
