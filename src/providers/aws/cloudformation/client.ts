import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { suppressNodeVersionWarning } from '../node-support.ts';
import { httpOptions } from '../request-handler.ts';
import type { ClientIdentity } from '../role.ts';

/** CloudFormation usually responds within 1 s, or 3 s for a large page of stacks. */
const REQUEST_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 1_000;
/** CloudFormation has low rate limits. The SDK backs off between attempts. */
const ATTEMPTS = 5;

/** Uses the SDK's default region, credentials and endpoint, including `AWS_ENDPOINT_URL_CLOUDFORMATION`. */
export function createCloudFormation(identity: ClientIdentity = {}): CloudFormationClient {
  suppressNodeVersionWarning();
  return new CloudFormationClient({
    ...identity,
    maxAttempts: ATTEMPTS,
    ...httpOptions({ connectMs: CONNECT_TIMEOUT_MS, requestMs: REQUEST_TIMEOUT_MS }),
  });
}
