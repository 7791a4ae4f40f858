import { SKEP } from '../commands.ts';
import { composeKeyOf } from '../compose-key.ts';
import { commandStep, type NextStep, storedDiagnosis } from '../diagnosis.ts';
import { stepOfCause } from '../service/diagnosis.ts';
import type { ServiceStatus } from './service-status.ts';
import type { ClusterStatus } from './status.ts';

/**
 * Which services of a release have failed, and what to do first. The controller writes that step into the status, and
 * `skep deploy` asks here too, because its controller may be older. Pure.
 */

type Stack = NonNullable<ClusterStatus['stacks']>[number];
type Facts = Pick<ClusterStatus, 'services' | 'httpChecks' | 'deployments'>;

/** Sorted by name. skep 0.11 also marks a completed job if an HTTP check fails. */
export function failedServicesOf(stack: Stack, history: Facts['deployments'] = []): readonly string[] {
  const { deployment, rollback } = stack;
  // After a rollback of the whole stack, only the history has the services of the failed deployment.
  const undone = rollback && history.find((entry) => entry.stack === stack.name && entry.hash === stack.hash);
  const blamed = (deployment?.services ?? undone?.services ?? []).flatMap(({ name, failure, job }) =>
    failure && job !== 'complete' ? name : [],
  );
  // A whole rollback also holds the versions that a failed check did not point at, such as that of a cache.
  const held = blamed.length > 0 && !rollback?.services ? [] : (rollback?.cancelSteps ?? []);
  return [...new Set([...blamed, ...held.flatMap(({ service, hasFailed }) => (hasFailed ? service : []))])].sort();
}

/** Whether the release has taken its site down, or a service that a rollback would bring back. */
function hasOutage({ name, deployment, rollbackTargets }: Stack, { services = [], httpChecks = [] }: Facts): boolean {
  const hasFailedCheck = deployment?.services?.some(({ failure }) => failure === 'CheckFailed');
  if (hasFailedCheck && httpChecks.some(({ stack, state }) => stack === name && state === 'Failing')) return true;
  // A task that is only slow to start has no cause, and may be migrating. During an update, old tasks may still serve.
  const isDown = ({ job, cause, running, update, runningImages }: ServiceStatus): boolean =>
    !job && cause !== undefined && (running === 0 || (!update && !runningImages));
  return services.some((one) => isDown(one) && rollbackTargets?.[0]?.steps.some(({ service }) => service === one.name));
}

const FAILED_STATES: readonly Stack['state'][] = ['Failed', 'RolledBack', 'Degraded'];

/** The stack's first step, if its release has caused an outage. A view shows it before the advice for any one service. */
export function outageStepOf(stack: Stack, facts: Facts): NextStep | undefined {
  const hasFailed = FAILED_STATES.includes(stack.state) && failedServicesOf(stack, facts.deployments).length > 0;
  return hasFailed && hasOutage(stack, facts) ? stack.nextSteps?.find(({ losesData }) => !losesData) : undefined;
}

interface FirstStep {
  readonly step: NextStep;
  /** True: the step only shows the log of a failed service. */
  readonly showsLog?: true;
}

/** First end an outage, then correct a known cause, or else find it. Undefined if the stack's own order stands. */
export function firstStepOf(cluster: string, stack: Stack, facts: Facts): FirstStep | undefined {
  const { name, state, nextSteps = [], rollback, rolledBack = [], deployment } = stack;
  // A rollback removes a new service together with its log.
  const exists = (service: string): boolean => facts.services?.some((one) => one.name === service) ?? true;
  const failed = failedServicesOf(stack, facts.deployments).find(exists);
  if (!failed || !FAILED_STATES.includes(state)) return undefined;
  const offered = (wanted: string) => nextSteps.find(({ command, losesData }) => command === wanted && !losesData);
  const undo = offered(SKEP.rollback(cluster, name));
  if (undo && hasOutage(stack, facts)) return { step: undo };
  const { cause } = facts.services?.find((service) => service.name === failed) ?? {};
  if (cause && cause.reason !== 'Crashed' && cause.reason !== 'Exited') return { step: stepOfCause(cause) };
  const isUndone = (rollback && (rollback.services?.includes(failed) ?? true)) || rolledBack.includes(failed);
  const isSlow = deployment?.services?.some((one) => one.name === failed && one.failure === 'Timeout');
  // The planner knows more about a task that is still starting.
  if (isSlow && !cause && !isUndone) return undefined;
  const logs = `${SKEP.logs(cluster, failed)}${isUndone ? ' --previous' : ''}`;
  const step =
    offered(SKEP.explain(cluster, failed)) ?? commandStep(`read the log of ${composeKeyOf(failed, name)}: `, logs);
  return { step, showsLog: true };
}

export function withFirstStep(cluster: string, stack: Stack, facts: Facts): Stack {
  const { step } = firstStepOf(cluster, stack, facts) ?? {};
  if (!step) return stack;
  const { because, cause = because, details, nextSteps = [] } = stack;
  const others = nextSteps.filter(({ text }) => text !== step.text);
  return { ...stack, ...storedDiagnosis({ cause, details, nextSteps: [step, ...others] }) };
}
