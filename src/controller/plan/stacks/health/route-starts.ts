import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { diagnosed } from '../../../../model/diagnosis.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { isDownOnPurpose, withoutCertificateFaults } from '../../../../model/sites/http-check.ts';
import { routeUrlOf } from '../../../../model/sites/route.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { hasSettled } from '../deployment/progress.ts';
import { servicePairsOf } from '../diff/comparison.ts';
import {
  hasSafeDefaults,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
  servicesBehind,
} from '../stack-plan.ts';
import { checkIdOf, checkVerdictOf } from './check-verdict.ts';

/** Docker reports a task without a health check as running before it listens. In edition 2, its route's check stands in. */

/**
 * Keeps a deployment whose tasks all run from becoming healthy while a route that worked before has not been checked
 * again, or responds with 502. Fails it if the 502 outlasts the stack's timeout. Null if
 * there is nothing to wait for. Other HTTP errors count only later, in the watch period.
 */
export function awaitRoutes(stack: StackSituation, record: StackRecord): StackPlan | null {
  const { observed, declared, desired, situation } = stack;
  const { hash, services: changes = {}, passingChecks = [] } = record.deployment ?? {};
  if (!hasSafeDefaults(stack) || observed.rollback || hash !== desired.hash || hasSettled(stack, record)) return null;
  const unchecked = servicePairsOf(stack).flatMap(([{ name, startup, isOneShot, job }, live]) => {
    const change = changes[name];
    return startup || isOneShot || job || !change || change.isNew || change.withdrawal ? [] : live;
  });
  const checks = withoutCertificateFaults(situation.httpChecks);
  for (const route of declared.routes ?? []) {
    const url = routeUrlOf(route);
    const check = checks.find((one) => one.route && one.url === url);
    const starting = unchecked.filter(({ name }) => servicesBehind(route, stack).includes(name));
    if (!check || starting.length === 0 || !passingChecks.includes(checkIdOf(check))) continue;
    if (isDownOnPurpose(checkVerdictOf(check, stack, record))) continue;
    // Ignore a future timestamp from a node whose clock is ahead.
    const starts = starting.map(({ deployment }) => deployment?.startedAt ?? 0).filter((at) => at <= situation.now);
    const checkedAt = check.checkedAt ? fromIsoTime(check.checkedAt) : 0;
    const waiting = { state: 'Deploying', recheckMs: STACK_RECHECK_MS } as const;
    if (checkedAt < Math.max(record.at, ...starts)) return { ...waiting, cause: `waiting for the check of ${url}` };
    // Only a response with status 502 has an upstream, apart from a service that expects TLS.
    if (check.state !== 'Failing' || !check.upstream) continue;
    const services = starting.map(({ name }) => name);
    const problem = `the check of ${url} fails: ${check.because}`;
    if (checkedAt - record.at < durationMs(declared.timeout)) {
      const cause = `${problem}; skep waits up to ${declared.timeout}, because ${services.join(', ')} has no healthcheck and may still be starting`;
      return { ...waiting, cause };
    }
    return {
      ...waiting,
      state: 'Failed',
      ...diagnosed(
        `not healthy after ${declared.timeout}: ${problem}`,
        `check that ${declared.name}_${route.service} listens on port ${route.port}`,
      ),
      failure: { reason: 'CheckFailed', services },
    };
  }
  return null;
}
