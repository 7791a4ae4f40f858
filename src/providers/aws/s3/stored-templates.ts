import type { S3Client } from '@aws-sdk/client-s3';
import { ok, type Result } from '../../../base/result.ts';
import type { Problem } from '../../../model/problem.ts';
import { hasTemplateChanged } from '../cloudformation/changed-template.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { callAws } from '../problems.ts';
import { httpOptions } from '../request-handler.ts';
import type { ClientIdentity } from '../role.ts';

/**
 * Templates that are too large to send inline. skep uploads them to the user's S3 bucket for CloudFormation to fetch.
 */
export interface StoredTemplates {
  /** Uploads the template unless the stack already uses it. Idempotent, because the object is content-addressed. */
  put(desired: DesiredStack, stack: DescribedStack | null, signal: AbortSignal): Promise<Result<void, Problem>>;
  close(): void;
}

/** Allows for up to 1 MB over a slow connection. */
const UPLOAD_TIMEOUT_MS = 30_000;

/**
 * Uses the SDK's default region, credentials and endpoint, including `AWS_ENDPOINT_URL_S3`. The bucket's settings
 * determine encryption.
 */
export function createStoredTemplates(identity: ClientIdentity = {}): StoredTemplates {
  let client: Promise<S3Client> | null = null;

  async function createClient(): Promise<S3Client> {
    const { S3Client } = await import('@aws-sdk/client-s3');
    return new S3Client({
      ...identity,
      ...httpOptions({ requestMs: UPLOAD_TIMEOUT_MS }),
    });
  }

  return {
    async put(desired, stack, signal) {
      const location = desired.customTemplate?.stored;
      if (!location || (stack !== null && !hasTemplateChanged(stack, desired))) return ok(undefined);
      return callAws(`the bucket ${location.bucket}`, signal, async () => {
        // Imported lazily, because few templates are this large.
        const { PutObjectCommand } = await import('@aws-sdk/client-s3');
        client ??= createClient();
        const put = new PutObjectCommand({
          Bucket: location.bucket,
          Key: location.key,
          Body: desired.template,
          ContentType: 'application/json',
        });
        await (await client).send(put, { abortSignal: signal });
      });
    },
    close: () => void client?.then((s3) => s3.destroy()),
  };
}
