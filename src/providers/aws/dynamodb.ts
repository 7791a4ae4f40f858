import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { suppressNodeVersionWarning } from './node-support.ts';
import { httpOptions } from './request-handler.ts';
import type { ClientIdentity } from './role.ts';

/** Attempts per request. Including the SDK's backoff, they fit within the table's call timeout. */
const ATTEMPTS = 3;
/** A request that times out is retried on another connection. DynamoDB usually responds within 10 ms. */
const REQUEST_TIMEOUT_MS = 1_500;
const CONNECT_TIMEOUT_MS = 1_000;

interface DynamoDbOptions {
  readonly attempts?: number;
  readonly region?: string;
  readonly credentials?: ClientIdentity['credentials'];
}

/**
 * Uses the SDK's default region, credentials and endpoint: files, environment (including `AWS_ENDPOINT_URL_DYNAMODB`)
 * and instance role. The SDK refreshes credentials without a restart.
 * @param attempts 1 for requests that must not take effect late, such as lease writes
 * @param region pass it if known, e.g. on an instance, to avoid a metadata lookup
 */
export function createDynamoDb({ attempts = ATTEMPTS, region, credentials }: DynamoDbOptions = {}): DynamoDBClient {
  suppressNodeVersionWarning();
  return new DynamoDBClient({
    maxAttempts: attempts,
    ...(region === undefined ? {} : { region }),
    ...(credentials === undefined ? {} : { credentials }),
    ...httpOptions({ connectMs: CONNECT_TIMEOUT_MS, requestMs: REQUEST_TIMEOUT_MS }),
  });
}
