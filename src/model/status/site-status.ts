import { z } from 'zod';
import { diagnosisFields } from './next-steps-schema.ts';
import { time } from './time.ts';

const CHECK_VERDICTS = ['Stopped', 'Expected', 'Starting', 'Maintenance', 'Regression', 'Unrelated'] as const;

export const httpCheckStatusSchema = z.strictObject({
  stack: z.string().describe('The stack that declares it'),
  url: z.string().describe('Without its query'),
  route: z.literal(true).optional().describe("Present only for a route's check, which connects to the cluster's proxy"),
  state: z
    .enum(['Pending', 'Passing', 'Failing', 'Unreachable'])
    .describe(
      'Failing: the response has an unexpected status. Unreachable: there is no response, or clients refuse the certificate',
    ),
  because: z.string().describe('The status, or why there is no response; never a response body'),
  responseStatus: z.int().optional().describe('The status of an unexpected response; if absent: there is none'),
  verdict: z
    .enum(CHECK_VERDICTS)
    .optional()
    .describe('What its failure means for the release: see docs/reference/deployments.md; if absent: it is not down'),
  ...diagnosisFields,
  upstream: z
    .string()
    .optional()
    .describe(
      "The route's service and port, if the response was 502, which the proxy sends if it cannot connect, or says that the port expects TLS",
    ),
  since: time('When the state last changed'),
  checkedAt: time('When the last request started; if absent: none has finished').optional(),
  passedAt: time('When the last request that passed started; if absent: none is known').optional(),
  serverErrorsSince: time(
    'Since when every response has been a server error other than 503; if absent: the last one was not',
  ).optional(),
  responseMs: z.int().optional().describe('Time until the response headers arrived, ms; if absent: no response'),
  certificateFault: z
    .literal(true)
    .optional()
    .describe(
      "Present only if a route's service responds as expected, but its certificate has expired or is for another host",
    ),
  certificateValidFrom: time(
    'When the certificate of a route became valid; if absent: no route, or unknown',
  ).optional(),
  certificateExpiresAt: time("When the server's certificate expires; if absent: not HTTPS, or unknown").optional(),
});

const ROUTE_PROBLEMS = [
  'RouteRefused',
  'DnsRecordMissing',
  'CertificateMissing',
  'CertificateRenewalFailed',
  'SiteCertificateExpires',
] as const;

export const routeStatusSchema = z.strictObject({
  stack: z.string().describe('The stack that declares it'),
  host: z.string().describe('The domain name'),
  path: z.string().optional().describe('The path that it serves; if absent: the rest of the host'),
  stripPath: z.literal(true).optional().describe('Present only if the service gets requests without that path'),
  redirectTo: z.string().optional().describe('The host to which it redirects; if absent: it is no redirect'),
  service: z.string().describe('The Docker service name. For a redirect, that of the host to which it leads'),
  port: z.int().optional().describe('The port in its containers; if absent: written by skep 0.8'),
  state: z
    .enum(['Pending', 'Configured', 'Failed'])
    .describe('Configured: the proxy has it, with a certificate. Its entry in `httpChecks` says whether it works'),
  because: z.string().describe('What it waits for, or what is wrong'),
  ...diagnosisFields,
  isUpdating: z
    .literal(true)
    .optional()
    .describe('Present only while a change of the proxy has not reached every node'),
  outdatedNodes: z
    .array(z.string())
    .optional()
    .describe('The nodes whose proxy may serve earlier routes and certificates; if absent: none'),
  problem: z.enum(ROUTE_PROBLEMS).optional().describe('See docs/reference/problems.md; if absent: none'),
  certificateExpiresAt: time('When its certificate expires; if absent: it has none').optional(),
});
