import { describeDuration, durationMs } from '../../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../../model/commands.ts';
import { commandStep, diagnosed, withDetails, withNextSteps } from '../../../../model/diagnosis.ts';
import { diagnoseOomKill } from '../../../../model/service/diagnosis.ts';
import type { DesiredService } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { servicePairsOf } from '../diff/comparison.ts';
import { releasesOf } from '../rollback/release-list.ts';
import { hasSafeDefaults, type StackPlan, type StackSituation } from '../stack-plan.ts';

/** Updates whose new task has not passed its health check yet. Docker itself waits ten minutes. */

/**
 * The updated services whose new task is still starting, each with its elapsed time and the ports that it listens on.
 * Excludes a first start, a start after a stop, and a version that has been healthy: each may be slow for reasons other than its release.
 */
function startingUpdatesOf(stack: StackSituation, record: StackRecord | undefined) {
  const isUpdate = ({ name, hash }: DesiredService, { labels, deployment }: ServiceView): boolean => {
    if (record?.deployment?.services[name]?.scaling === 'start') return false;
    const healthy = releasesOf(record).flatMap(({ services }) => services[name] ?? []);
    return !deployment?.stopped && labels[LABEL.deployed] === hash && healthy.length > 0 && !healthy.includes(hash);
  };
  return servicePairsOf(stack).flatMap(([declared, service]) => {
    const { starting } = service.deployment ?? {};
    if (!starting || !isUpdate(declared, service)) return [];
    // The node's clock may be behind.
    const elapsedMs = stack.situation.now - Math.max(starting.since, record?.at ?? 0);
    return {
      ...declared.startup,
      name: declared.name,
      elapsedMs,
      listening: starting.ports,
      kill: starting.oomKill && diagnoseOomKill(starting.oomKill),
    };
  });
}

/**
 * Reports the updates whose new task has not passed its health check within the time that its files allow
 * (`patienceMs`). In edition 2 they fail the deployment, until they are healthy.
 */
export function withSlowStarts<Plan extends StackPlan>(stack: StackSituation, plan: Plan): Plan {
  if (!plan.nextRecord || plan.steps?.length || (plan.state !== 'Deploying' && plan.failure?.reason !== 'Timeout'))
    return plan;
  const overdue = startingUpdatesOf(stack, plan.nextRecord).filter(
    ({ elapsedMs, patienceMs }) => patienceMs !== undefined && elapsedMs >= patienceMs,
  );
  if (overdue.length === 0) return plan;
  const summary = overdue
    .map(
      ({ name, patienceMs = 0, kill }) =>
        `the new task of ${name} has not passed its health check within ${describeDuration(patienceMs)} (${kill?.message ?? 'if it needs longer to start, raise healthcheck.start_period'})`,
    )
    .join(', and ');
  const advice =
    overdue.find(({ kill }) => kill)?.kill?.nextStep ??
    commandStep("for the check's last output, run ", SKEP.explain(stack.situation.record.cluster, overdue[0]?.name));
  if (plan.failure) return withNextSteps(withDetails(plan, summary), advice);
  const described = { ...plan, ...diagnosed(summary, advice) };
  if (!hasSafeDefaults(stack)) return described;
  return { ...described, state: 'Failed', failure: { reason: 'Timeout', services: overdue.map(({ name }) => name) } };
}

/**
 * Describes how long a rollback or withdrawal of these services must wait, because a new task that is still starting
 * may be migrating data. Undefined if they may be stopped now.
 */
export function migrationWaitOf(names: readonly string[], stack: StackSituation, record: StackRecord) {
  const { declared, liveServices, situation } = stack;
  if (!hasSafeDefaults(stack) || situation.now - record.at >= durationMs(declared.timeout)) return undefined;
  const updates = startingUpdatesOf(stack, record).filter(
    ({ ports = [], listening, elapsedMs, patienceMs = 0 }) =>
      elapsedMs < patienceMs || !ports.some((port) => listening.includes(port)),
  );
  const firstStarts = liveServices.filter(
    ({ id, name, deployment }) =>
      !deployment?.job &&
      !deployment?.error?.isOfThis &&
      !releasesOf(record).some(({ services }) => name in services) &&
      situation.swarm.tasks.some(({ serviceId, state }) => serviceId === id && state === 'starting'),
  );
  const [awaitedCondition] = [
    ...updates.flatMap(({ name }) => (names.includes(name) ? `${name} listens on its port` : [])),
    ...firstStarts.flatMap(({ name }) => (names.includes(name) ? `${name} is healthy` : [])),
  ];
  return (
    awaitedCondition &&
    `once the new task of ${awaitedCondition}, or after ${declared.timeout}, because it may be migrating data`
  );
}
