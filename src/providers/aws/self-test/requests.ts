import { httpOptions } from '../request-handler.ts';

const S3_TIMEOUT_MS = 10_000;

/** Whether IAM denied a call, or it succeeded. Rejects with any other error, which says nothing about permissions. */
export const isDenied = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => false,
    (error: Error & { readonly $metadata?: { readonly httpStatusCode?: number } }) => {
      // The response to a HEAD request has no body, and so no error code.
      const isBare = error.$metadata?.httpStatusCode === 403 && /^(403|Forbidden|Unknown(Error)?)$/.test(error.name);
      if (isBare || error.name.startsWith('AccessDenied')) return true;
      throw error;
    },
  );

interface ObjectRequest {
  readonly region: string;
  readonly bucket: string;
  readonly key: string;
  /** Sends the request without credentials, as anyone on the internet could. */
  readonly isAnonymous?: true;
}

/** Requests an object's headers, which needs the permission to read it. Rejects with SDK errors. */
export async function headObject({ region, bucket, key, isAnonymous }: ObjectRequest, abortSignal: AbortSignal) {
  const { HeadObjectCommand, S3Client } = await import('@aws-sdk/client-s3');
  const client = new S3Client({
    region,
    ...httpOptions({ requestMs: S3_TIMEOUT_MS }),
    ...(isAnonymous && { signer: { sign: async (request) => request } }),
  });
  await client
    .send(new HeadObjectCommand({ Bucket: bucket, Key: key }), { abortSignal })
    .finally(() => client.destroy());
}
