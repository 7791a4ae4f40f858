import type { GetParameterCommandInput, SSMClient } from '@aws-sdk/client-ssm';
import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import { ok, type Result } from '../../../base/result.ts';
import { describeProblem, type Problem, refused } from '../../../model/problem.ts';
import type { ClusterRef } from '../../refs.ts';
import { suppressNodeVersionWarning } from '../node-support.ts';
import { callAws } from '../problems.ts';
import { httpOptions } from '../request-handler.ts';
import type { ClientIdentity } from '../role.ts';

/** Resolves AMIs from the Systems Manager parameters in which AWS and other vendors publish them. */
export interface AmiResolver {
  /**
   * Returns the AMI ID in the parameter, cached for an hour. Fails with `refused` if it holds none.
   * @param isOptional a cached failure is returned too, so that it does not slow every reconciliation
   */
  named(parameter: string, signal: AbortSignal, isOptional?: boolean): Promise<Result<string, Problem>>;
  /** Returns the decrypted value of a SecureString parameter, uncached. */
  secret(parameter: string, signal: AbortSignal): Promise<Result<string, Problem>>;
  close(): void;
}

/** Maximum delay in reporting a newer image. Vendors publish one every few weeks. */
const CACHE_TTL_MS = 3_600_000;
/** Timeout for a call, including SDK retries. Systems Manager usually responds within 0.2 s. */
const CALL_TIMEOUT_MS = 10_000;
const IMAGE = /^ami-[0-9a-f]{8,17}$/;

/** Uses the SDK's default region, credentials and endpoint, including `AWS_ENDPOINT_URL_SSM`. */
export function createImages({ clock, ...identity }: ClientIdentity & { readonly clock: Clock }): AmiResolver {
  const cache = new Map<string, { readonly result: Result<string, Problem>; readonly at: number }>();
  let client: Promise<SSMClient> | null = null;

  async function read(input: GetParameterCommandInput, signal: AbortSignal): Promise<Result<string, Problem>> {
    // Imported lazily, because most cluster specs give the AMI ID directly.
    const { GetParameterCommand } = await import('@aws-sdk/client-ssm');
    client ??= createClient(identity);
    const ssm = await client;
    const response = await callAws(`the parameter ${input.Name}`, signal, () =>
      withTimeout(clock, CALL_TIMEOUT_MS, signal, (abortSignal) =>
        ssm.send(new GetParameterCommand(input), { abortSignal }),
      ),
    );
    return response.ok ? ok(response.value.Parameter?.Value ?? '') : response;
  }

  return {
    secret: (parameter, signal) => read({ Name: parameter, WithDecryption: true }, signal),
    async named(parameter, signal, isOptional = false) {
      const cached = cache.get(parameter);
      if (cached && (cached.result.ok || isOptional) && clock.monotonic() - cached.at < CACHE_TTL_MS)
        return cached.result;
      const value = await read({ Name: parameter }, signal);
      const result =
        value.ok && !IMAGE.test(value.value) ? refused(`the parameter ${parameter} does not name an image`) : value;
      cache.set(parameter, { result, at: clock.monotonic() });
      return result;
    },
    close: () => void client?.then((ssm) => ssm.destroy()),
  };
}

async function createClient(identity: ClientIdentity): Promise<SSMClient> {
  const { SSMClient } = await import('@aws-sdk/client-ssm');
  suppressNodeVersionWarning();
  return new SSMClient({ ...identity, ...httpOptions({ requestMs: CALL_TIMEOUT_MS }) });
}

/** The image that a cluster's machines boot from. */
export interface DesiredImage {
  /** Empty if unknown. */
  readonly id: string;
  /** Why the image in the cluster spec is invalid, or null. */
  readonly fault: string | null;
  /** The current image of each parameter. Empty if there is no parameter or it could not be read. */
  readonly current: Readonly<Record<string, string>>;
}

/** A parameter is resolved once. The record pins that image, even if the parameter changes later. */
export async function imageOf(
  { spec, images: recorded = {} }: ClusterRef,
  images: Pick<AmiResolver, 'named'>,
  signal: AbortSignal,
): Promise<Result<DesiredImage, Problem>> {
  const { id = null, ssm = null } = spec.spec.aws?.image ?? {};
  if (ssm === null) {
    // The parameters of earlier specs are read only to report a newer image.
    const latest: Record<string, string> = {};
    for (const parameter of Object.keys(recorded)) {
      const result = await images.named(parameter, signal, true);
      if (result.ok) latest[parameter] = result.value;
    }
    return ok({ id: id ?? '', fault: null, current: latest });
  }
  const resolved = await images.named(ssm, signal);
  const current = resolved.ok ? { [ssm]: resolved.value } : {};
  const imageId = recorded[ssm] ?? current[ssm];
  if (imageId !== undefined) return ok({ id: imageId, fault: null, current });
  if (resolved.ok || resolved.problem.kind !== 'refused') return resolved as Result<never, Problem>;
  return ok({ id: '', fault: `spec.aws.image.ssm: ${describeProblem(resolved.problem)}`, current });
}
