import type { z } from 'zod';
import { sentenceOf } from '../diagnosis.ts';
import { fromIsoTime } from '../iso-time.ts';
import type { httpCheckStatusSchema } from '../status/site-status.ts';

export type HttpCheck = z.output<typeof httpCheckStatusSchema>;

export type CheckVerdict = NonNullable<HttpCheck['verdict']>;

export const CERTIFICATE_WARNING_MS = 14 * 24 * 3_600_000;

export const isCheckDown = ({ state }: HttpCheck): boolean => state === 'Failing' || state === 'Unreachable';

/** Whether the check is down because a deployment has stopped a service, so that nothing waits for it to pass. */
export const isDownOnPurpose = (verdict: CheckVerdict | undefined): boolean =>
  verdict === 'Stopped' || verdict === 'Expected';

/**
 * The checks as evidence about a release, which has no influence on a certificate. A route's check has seen the service's
 * response despite the certificate. Other checks of that host have not.
 */
export function withoutCertificateFaults(checks: readonly HttpCheck[] = []): readonly HttpCheck[] {
  const origins = checks.flatMap(({ url, certificateFault }) => (certificateFault ? new URL('/', url).href : []));
  return checks.flatMap((check) => {
    if (check.certificateFault) return { ...check, state: 'Passing', passedAt: check.checkedAt };
    return isCheckDown(check) && origins.some((origin) => `${check.url}/`.startsWith(origin)) ? [] : check;
  });
}

/** Whether the result says something about a stack that has had its state since this time. */
export const isCheckedSince = ({ checkedAt }: HttpCheck, since: string): boolean =>
  checkedAt !== undefined && fromIsoTime(checkedAt) >= fromIsoTime(since);

/** An application may need this long to warm up. */
const MAX_WARM_UP_MS = 60_000;

export interface UnpassedCheck {
  readonly message: string;
  /** True: it has had error responses for so long that waiting is pointless. */
  readonly hasFailed: boolean;
}

/** The worst check of these stacks that has not passed since its stack reached its current state. */
export function unpassedCheckOf(
  checks: readonly HttpCheck[] = [],
  stacks: readonly {
    readonly name: string;
    readonly state: string;
    readonly since: string;
    readonly lateFailure?: string | undefined;
  }[] = [],
): UnpassedCheck | undefined {
  const unpassed = withoutCertificateFaults(checks).flatMap((check): readonly UnpassedCheck[] => {
    const { url, state, because, cause = because, nextSteps, since, checkedAt = since } = check;
    const stack = stacks.find(({ name }) => name === check.stack);
    if (!stack || stack.state === 'Deploying' || stack.state === 'Waiting' || isDownOnPurpose(check.verdict)) return [];
    if (!isCheckDown(check))
      return isCheckedSince(check, stack.since)
        ? []
        : [{ message: `waiting for the check of ${url}`, hasFailed: false }];
    const failingMs = fromIsoTime(checkedAt) - Math.max(fromIsoTime(since), fromIsoTime(stack.since));
    const hasFailed = state === 'Failing' && (failingMs >= MAX_WARM_UP_MS || stack.lateFailure !== undefined);
    // Docker reports a task without a health check as running before it listens.
    const advice =
      hasFailed && check.upstream
        ? `; if ${check.upstream} is only slow to start, the site returns by itself: add a healthcheck with a start_period, so that skep waits for it`
        : '';
    return [{ message: `the check of ${url} fails: ${sentenceOf({ cause, nextSteps })}${advice}`, hasFailed }];
  });
  return unpassed.find(({ hasFailed }) => hasFailed) ?? unpassed[0];
}
