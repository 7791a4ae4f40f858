import { safestFirst, stepsOrText } from '../diagnosis.ts';
import { blockedRemedy } from '../service/blocked.ts';
import { stepOfCause } from '../service/diagnosis.ts';
import { SLOW_START_ADVICE } from '../service/idle-cause.ts';
import { PROXY_SERVICE } from '../sites/route.ts';
import { withFirstCause } from '../status/service-causes.ts';
import type { ServiceStatus } from '../status/service-status.ts';
import type { ClusterStatus } from '../status/status.ts';
import { withdrawnServicesOf } from '../status/withdrawn-services.ts';
import { type ProblemReason, STACKS_NOT_READY } from './catalog.ts';
import { type ClusterProblem, clusterProblem, described, problemId } from './cluster-problem.ts';
import { withStepsThatFit } from './steps-that-fit.ts';
import { serviceSubject, stackSubject } from './subject.ts';

export type ServiceInputs = Pick<ClusterStatus, 'stacks' | 'services' | 'servicesBelowStrength' | 'drift'> &
  Partial<Pick<ClusterStatus, 'pendingTasks' | 'jobs' | 'staleSince' | 'deployments' | 'routes'>>;
type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** The problems of stacks and of the tasks of services, and drift. */
export function serviceProblemsOf(status: ServiceInputs): readonly ClusterProblem[] {
  const { stacks = [], servicesBelowStrength, drift } = status;
  const services = (status.services ?? []).map(withoutExpectedCause);
  const byName = new Map(services.map((service) => [service.name, service]));
  const ofServices = [
    ...servicesBelowStrength.flatMap((shortfall) => shortfallProblem(shortfall, byName.get(shortfall.name), status)),
    ...services.flatMap((service) =>
      servicesBelowStrength.some(({ name }) => name === service.name) ? [] : failureProblem(service, status),
    ),
    ...stacks.flatMap((stack) => (status.staleSince ? [] : missingServiceProblems(stack, byName))),
  ].map((problem) => withBlocker(problem, byName.get(problem.subject?.name ?? '')));
  return [
    ...stacks.flatMap((stack) => stackProblem(stack, ofServices, status)),
    ...ofServices,
    ...drift.map(({ what, difference, answer, nextSteps, reason = 'Drifted' as const }) => {
      const message = `${what} has drifted: ${difference}`;
      return clusterProblem(reason, {
        source: 'drift',
        // Each opened port and each deleted resource is notified, also while an earlier one is unresolved.
        ...(reason !== 'Drifted' && { id: `${reason} ${what} ${difference}` }),
        message,
        // These steps have lead-ins of their own.
        ...(reason !== 'Drifted' && {
          notification: { reason, text: withStepsThatFit(message, stepsOrText(nextSteps, answer), '; ') },
        }),
        cause: `${what}: ${difference}`,
        nextSteps: stepsOrText(nextSteps, answer),
        isSummary: stacks.some(({ name, state }) => state !== 'Healthy' && what === `stack ${name}`),
      });
    }),
  ];
}

/** In every update of the proxy, a new task waits for the ports of the old one, which is still draining. */
function withoutExpectedCause(service: ServiceStatus): ServiceStatus {
  const { cause, ...rest } = service;
  return service.name === PROXY_SERVICE && service.update === 'updating' && cause?.reason === 'PortInUse'
    ? rest
    : service;
}

const withBlocker = (problem: ClusterProblem, { blockedBy }: Partial<ServiceStatus> = {}): ClusterProblem =>
  blockedBy === undefined || problem.severity === 'progress'
    ? problem
    : { ...problem, explainedBy: tasksProblemId(blockedBy), nextSteps: safestFirst(blockedRemedy(blockedBy)) };

/** One ID for all problems of a service's tasks, so that they share an alert. */
export const tasksProblemId = (service: string): string => problemId('Tasks', serviceSubject(service));

const tasksOf = (name: string) =>
  ({ source: 'service', subject: serviceSubject(name), id: tasksProblemId(name) }) as const;

const isInStack = (service: string, stack: Stack, { services = [] }: ServiceInputs): boolean => {
  const label = services.find(({ name }) => name === service)?.stack;
  return label === undefined ? service.startsWith(`${stack.name}_`) : label === stack.name;
};

const SCHEDULING_CAUSES: readonly string[] = [
  'PortInUse',
  'ConstraintUnsatisfied',
  'InsufficientResources',
  'Unschedulable',
];

/** Whether tasks of the service fail, as opposed to waiting for a node or still starting. */
export const hasFailingTasks = ({ cause }: Pick<ServiceStatus, 'cause'>): boolean =>
  cause !== undefined && !SCHEDULING_CAUSES.includes(cause.reason);

const STILL_STARTING = 'its task is starting, or has not passed its health check yet';

function shortfallProblem(
  { name, running, declared }: ServiceInputs['servicesBelowStrength'][number],
  service: ServiceStatus | undefined,
  status: ServiceInputs,
): readonly ClusterProblem[] {
  const { cause, update, downtime } = service ?? {};
  const stack = status.stacks?.find((candidate) => isInStack(name, candidate, status));
  if (stack?.state === 'Removing') return [];
  const count = `${running} of ${declared} tasks running`;
  if (downtime === 'planned')
    return [
      clusterProblem('PlannedDowntime', { ...tasksOf(name), ...described(`service ${name} is in maintenance`, count) }),
    ];
  const isOverdue = downtime === 'overdue';
  // A new proxy may take minutes to pull its image. If it never starts, its routes report that.
  const isNewProxy = name === PROXY_SERVICE && status.routes?.every(({ state }) => state === 'Pending');
  const isMoved = stack?.isMoving && running > 0;
  if ((stack?.state === 'Deploying' || update === 'updating' || isNewProxy || isMoved) && !cause && !isOverdue) {
    const updating = described(`service ${name} is being updated`, count);
    return [clusterProblem('ServiceUpdating', { ...tasksOf(name), ...updating, isSummary: stack !== undefined })];
  }
  const detail = status.pendingTasks?.find((task) => task.service === name)?.detail;
  const waiting = detail === 'starting' ? STILL_STARTING : detail;
  const why = cause?.message ?? (running === 0 && detail === 'starting' ? waiting : undefined);
  return [
    clusterProblem(running === 0 ? 'ServiceDown' : 'ServiceDegraded', {
      ...tasksOf(name),
      message: `service ${name} is ${running === 0 ? 'down' : 'degraded'}: ${count}${why ? `; ${why}` : ''}`,
      cause: cause?.message ?? `${running} of ${declared} tasks are running${waiting ? `: ${waiting}` : ''}`,
      nextSteps: safestFirst(cause ? stepOfCause(cause) : why === STILL_STARTING && SLOW_START_ADVICE),
      isIntermittent: service !== undefined && hasFailingTasks(service),
      isOverdue,
    }),
  ];
}

/** A crash loop, a failed update, a global service that fails on some nodes, or a failed job. */
function failureProblem(service: ServiceStatus, { jobs = [] }: ServiceInputs): readonly ClusterProblem[] {
  const { name, cause, job, downtime } = service;
  // A scheduled job has its own state.
  if (!cause || downtime === 'planned' || jobs.some((scheduled) => scheduled.service === name)) return [];
  if (job) {
    const failed = { ...described(`job ${name} failed`, cause.message), nextSteps: [stepOfCause(cause)] };
    return [clusterProblem('JobFailed', { source: 'job', subject: serviceSubject(name), ...failed })];
  }
  return [
    clusterProblem('ServiceDegraded', {
      ...tasksOf(name),
      ...described(`service ${name} is failing`, cause.message),
      nextSteps: [stepOfCause(cause)],
      isIntermittent: hasFailingTasks(service),
    }),
  ];
}

/** Services that were removed from the swarm, and that skep is not creating again. */
function missingServiceProblems(
  { state, because, cause = because, nextSteps, services = [] }: Stack,
  existing: ReadonlyMap<string, ServiceStatus>,
): readonly ClusterProblem[] {
  if (state !== 'Drifted' && state !== 'Held' && state !== 'Failed') return [];
  return services
    .filter(({ name, change }) => !existing.has(name) && (state === 'Drifted' || change !== undefined))
    .map(({ name }) =>
      clusterProblem('ServiceDown', {
        ...tasksOf(name),
        ...described(`service ${name} does not exist`, cause),
        nextSteps,
      }),
    );
}

const STACK_PROBLEMS: Readonly<Record<Exclude<Stack['state'], 'Healthy'>, readonly [ProblemReason, string]>> = {
  Failed: ['StackFailed', 'failed'],
  RolledBack: ['StackRolledBack', 'was rolled back'],
  Held: ['StackHeld', 'is held'],
  Drifted: ['StackDrifted', 'has drifted'],
  Degraded: ['StackDegraded', 'is degraded'],
  Deploying: ['StackDeploying', 'is being deployed'],
  Waiting: ['StackWaiting', 'is waiting'],
  Removing: ['StackRemoving', 'is being removed'],
};

/** Whether the stack is RolledBack only because skep withdrew some services. The others keep their new version. */
export function isWithdrawal(
  { reason, subject }: Pick<ClusterProblem, 'reason' | 'subject'>,
  { stacks }: Pick<ServiceInputs, 'stacks'>,
): boolean {
  const stack = stacks?.find(({ name }) => name === subject?.name) ?? {};
  return reason === 'StackRolledBack' && withdrawnServicesOf(stack).length > 0;
}

/** Whether the stack has been unhealthy ever since its deployment failed within the watch period. */
export function failedInWatch({ deployments = [] }: Pick<ServiceInputs, 'deployments'>, stack: Stack): boolean {
  const failedAt = deployments.find((deployment) => deployment.stack === stack.name)?.endedAt;
  return stack.state === 'Degraded' && stack.lateFailure !== undefined && (failedAt ?? '') >= stack.since;
}

function stackProblem(
  stack: Stack,
  ofServices: readonly ClusterProblem[],
  status: ServiceInputs,
): readonly ClusterProblem[] {
  const { name, state, because, cause = because, details, nextSteps, hash } = stack;
  if (state === 'Healthy') return [];
  // A state from a newer version is never assumed to be healthy.
  const [reason, stateText] = STACK_PROBLEMS[state] ?? ['StackDegraded', `is ${state}`];
  // Without a hash, the stack failed because its files cannot be read.
  const isOfServices = hash !== null && (state === 'Failed' || state === 'Degraded' || state === 'RolledBack');
  const own = ofServices.filter(({ subject }) => isOfServices && isInStack(subject?.name ?? '', stack, status));
  const explanation =
    own.find(({ severity }) => severity !== 'progress') ?? (state === 'Degraded' ? own[0] : undefined);
  const subject = stackSubject(name);
  const isRolledBackBySkep = state === 'RolledBack' && stack.rollback?.by === null;
  const problem = clusterProblem(reason, {
    source: 'stack',
    subject,
    ...described(
      `stack ${name} ${isWithdrawal({ reason, subject }, status) ? 'has a failed release' : stack.isMoving ? 'is moving to other nodes' : stateText}`,
      because,
    ),
    ...(cause && { cause, details, nextSteps }),
    explainedBy: explanation?.id,
    isSummary: explanation !== undefined,
    ...((state === 'Failed' || state === 'RolledBack') && { isNews: true }),
    ...((failedInWatch(status, stack) || isRolledBackBySkep) && { isNews: true, isOverdue: true }),
    notification: { reason: STACKS_NOT_READY, text: `stack ${name}: ${withFirstCause(status, stack)}` },
  });
  const isProgress = explanation ? explanation.severity === 'progress' : stack.isMoving;
  return [isProgress ? { ...problem, severity: 'progress' } : problem];
}
