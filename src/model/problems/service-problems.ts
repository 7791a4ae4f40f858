import { withFirstCause } from '../status/service-causes.ts';
import type { ServiceStatus } from '../status/service-status.ts';
import type { ClusterStatus } from '../status/status.ts';
import type { ProblemReason } from './catalog.ts';
import { type ClusterProblem, clusterProblem, described, problemId } from './cluster-problem.ts';
import { serviceSubject, stackSubject } from './subject.ts';

export type ServiceInputs = Pick<ClusterStatus, 'stacks' | 'services' | 'servicesBelowStrength' | 'drift'> &
  Partial<Pick<ClusterStatus, 'pendingTasks'>>;
type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** The reason in notifications and in `skep_cluster_trouble` for a stack that failed, is degraded or is held. */
export const STACKS_NOT_READY = 'StacksNotReady';

/** The problems of stacks and of the tasks of services, and drift. */
export function serviceProblemsOf(status: ServiceInputs): readonly ClusterProblem[] {
  const { stacks = [], services = [], servicesBelowStrength, drift } = status;
  const byName = new Map(services.map((service) => [service.name, service]));
  const ofServices = [
    ...servicesBelowStrength.flatMap((shortfall) => shortfallProblem(shortfall, byName.get(shortfall.name), status)),
    ...services.flatMap((service) =>
      servicesBelowStrength.some(({ name }) => name === service.name) ? [] : failureProblem(service),
    ),
  ];
  return [
    ...stacks.flatMap((stack) => stackProblem(stack, ofServices, status)),
    ...ofServices,
    ...drift.map(({ what, difference, answer }) =>
      clusterProblem('Drifted', { source: 'drift', ...described(`${what} has drifted`, difference), remedy: answer }),
    ),
  ];
}

const tasksOf = (name: string) => {
  const subject = serviceSubject(name);
  return { source: 'service', subject, id: problemId('Tasks', subject) } as const;
};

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
  if ((stack?.state === 'Deploying' || update === 'updating') && !cause && !isOverdue) {
    const updating = described(`service ${name} is being updated`, count);
    return [clusterProblem('ServiceUpdating', { ...tasksOf(name), ...updating, isSummary: stack !== undefined })];
  }
  const waiting = status.pendingTasks?.find((task) => task.service === name)?.detail;
  return [
    clusterProblem(running === 0 ? 'ServiceDown' : 'ServiceDegraded', {
      ...tasksOf(name),
      message: `service ${name} is ${running === 0 ? 'down' : 'degraded'}: ${count}${cause ? `; ${cause.message}` : ''}`,
      cause: cause?.message ?? `${running} of ${declared} tasks are running${waiting ? `: ${waiting}` : ''}`,
      remedy: cause?.nextStep,
      isIntermittent: service !== undefined && hasFailingTasks(service),
      isOverdue,
    }),
  ];
}

/** A crash loop, a failed update, or a global service that fails on some nodes. */
function failureProblem(service: ServiceStatus): readonly ClusterProblem[] {
  const { name, cause, job, downtime } = service;
  if (!cause || job || downtime === 'planned') return [];
  return [
    clusterProblem('ServiceDegraded', {
      ...tasksOf(name),
      ...described(`service ${name} is failing`, cause.message),
      remedy: cause.nextStep,
      isIntermittent: hasFailingTasks(service),
    }),
  ];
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

function stackProblem(
  stack: Stack,
  ofServices: readonly ClusterProblem[],
  status: ServiceInputs,
): readonly ClusterProblem[] {
  const { name, state, because, hash } = stack;
  if (state === 'Healthy') return [];
  // A state from a newer version is never assumed to be healthy.
  const [reason, stateText] = STACK_PROBLEMS[state] ?? ['StackDegraded', `is ${state}`];
  // Without a hash, the stack failed because its files cannot be read.
  const isOfServices = hash !== null && (state === 'Failed' || state === 'Degraded' || state === 'RolledBack');
  const own = ofServices.filter(({ subject }) => isOfServices && isInStack(subject?.name ?? '', stack, status));
  const explanation =
    own.find(({ severity }) => severity !== 'progress') ?? (state === 'Degraded' ? own[0] : undefined);
  const subject = stackSubject(name);
  const problem = clusterProblem(reason, {
    source: 'stack',
    subject,
    id: problemId('State', subject),
    ...described(`stack ${name} ${stateText}`, because),
    explainedBy: explanation?.id,
    isSummary: explanation !== undefined || status.drift.some(({ what }) => what === `stack ${name}`),
    notification: { reason: STACKS_NOT_READY, text: `stack ${name}: ${withFirstCause(status, stack)}` },
  });
  return [explanation?.severity === 'progress' ? { ...problem, severity: 'progress' } : problem];
}
