import { z } from 'zod';
import { DEPLOYMENT_PHASES, DEPLOYMENT_RESULTS, FAILURE_REASONS, JOB_RESULTS } from '../deployment.ts';

export const deployedServicesSchema = z
  .array(
    z.strictObject({
      name: z.string().describe('The Docker service name'),
      image: z
        .strictObject({ from: z.string().describe('Before the deployment'), to: z.string().describe('After it') })
        .optional()
        .describe('The change of its image; if absent: none'),
      job: z.enum(JOB_RESULTS).optional().describe('The result of a one-shot job; if absent: it did not run'),
      failure: z.enum(FAILURE_REASONS).optional().describe('How the service failed; if absent: it did not'),
    }),
  )
  .optional()
  .describe('The services whose image changed, that ran as jobs, or that failed; if absent: none');

export const deploymentStatusSchema = z.strictObject({
  hash: z.string().describe('Identifies its entry in `deployments`'),
  phase: z.enum(DEPLOYMENT_PHASES).describe('Deployment phase: see docs/guides/releases.md'),
  result: z.enum(DEPLOYMENT_RESULTS).optional().describe('As in `deployments`; if absent: in progress'),
  cause: z.string().optional().describe('Why it failed or was rolled back, without advice; if absent: neither'),
  services: deployedServicesSchema,
  outage: z
    .string()
    .optional()
    .describe('The outage because of which failures do not count against the deployment; if absent: none'),
});
export type DeploymentStatus = z.output<typeof deploymentStatusSchema>;
