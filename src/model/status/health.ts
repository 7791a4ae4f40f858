import type { ClusterStatus } from './status.ts';

/**
 * The phase and the `Ready` condition describe nodes only. This module derives the health of what runs on them: stacks,
 * services, backups and jobs. It reads only the status, so it also evaluates files that an earlier version wrote.
 */

/** Severity by reason, worst first. `progress` is expected to end without operator action. */
export const HEALTH_SEVERITY = {
  StackFailed: 'error',
  StackRolledBack: 'error',
  AwaitingRestore: 'error',
  ServiceDown: 'error',
  VolumeLeft: 'error',
  NotRestored: 'error',
  BackupOverdue: 'error',
  StackHeld: 'warning',
  StackDrifted: 'warning',
  StackDegraded: 'warning',
  ServiceDegraded: 'warning',
  BackupFailed: 'warning',
  RestoreTestFailed: 'warning',
  BackupShrank: 'warning',
  JobFailed: 'warning',
  JobMissed: 'warning',
  Drifted: 'warning',
  StackDeploying: 'progress',
  StackWaiting: 'progress',
  StackRemoving: 'progress',
} as const;

export type HealthReason = keyof typeof HEALTH_SEVERITY;
export const HEALTH_REASONS = Object.keys(HEALTH_SEVERITY) as [HealthReason, ...HealthReason[]];

export interface HealthProblem {
  readonly reason: HealthReason;
  /** Names its subject, so it can be shown alone. */
  readonly message: string;
  /** True for a stack whose problem is also listed in detail, as that of a service or as drift. It is not counted twice. */
  readonly isSummary?: true;
}

type Workloads = Pick<
  ClusterStatus,
  'stacks' | 'services' | 'servicesBelowStrength' | 'backups' | 'jobs' | 'drift' | 'notices'
>;
type Stack = NonNullable<Workloads['stacks']>[number];
type Backup = NonNullable<Workloads['backups']>[number];

/** Everything besides the phase that is not as declared, worst first. */
export function healthProblemsOf(status: Workloads): readonly HealthProblem[] {
  const { stacks = [], backups = [], jobs = [], notices = [], drift } = status;
  const problems = [
    ...stacks.flatMap((stack) => stackProblems(stack, status)),
    ...serviceProblems(status),
    ...crashLoopsOf(status).flatMap(({ name, cause }) =>
      problem('ServiceDegraded', `service ${name} is failing`, cause?.message),
    ),
    ...notices.flatMap(({ kind, what }) => (kind === 'VolumeLeft' ? problem(kind, what) : [])),
    ...backups.flatMap(backupProblems),
    ...backups.flatMap(dataLossProblems),
    ...jobs.flatMap(({ service, state, because }) => {
      if (state === 'Failed') return problem('JobFailed', `job ${service} failed`, because);
      return state === 'Missed' ? problem('JobMissed', `job ${service} missed a run`, because) : [];
    }),
    ...drift.flatMap(({ what, difference }) => problem('Drifted', `${what} has drifted`, difference)),
  ];
  return problems.sort((a, b) => HEALTH_REASONS.indexOf(a.reason) - HEALTH_REASONS.indexOf(b.reason));
}

const problem = (reason: HealthReason, summary: string, detail = ''): HealthProblem[] => [
  { reason, message: detail === '' ? summary : `${summary}: ${detail}` },
];

const STACK_PROBLEMS: Readonly<Record<Exclude<Stack['state'], 'Healthy'>, readonly [HealthReason, string]>> = {
  Failed: ['StackFailed', 'failed'],
  RolledBack: ['StackRolledBack', 'was rolled back'],
  Held: ['StackHeld', 'is held'],
  Drifted: ['StackDrifted', 'has drifted'],
  Degraded: ['StackDegraded', 'is degraded'],
  Deploying: ['StackDeploying', 'is being deployed'],
  Waiting: ['StackWaiting', 'is waiting'],
  Removing: ['StackRemoving', 'is being removed'],
};

function stackProblems({ name, state, because }: Stack, status: Workloads): HealthProblem[] {
  if (state === 'Healthy') return [];
  // A state from a newer version is never assumed to be healthy.
  const [reason, stateText] = STACK_PROBLEMS[state] ?? ['StackDegraded', `is ${state}`];
  const isOfServices = state === 'Failed' || state === 'Degraded' || state === 'RolledBack';
  const failing = [...status.servicesBelowStrength, ...crashLoopsOf(status)];
  const isSummary =
    (isOfServices && failing.some((service) => service.name.startsWith(`${name}_`))) ||
    status.drift.some(({ what }) => what === `stack ${name}`);
  return problem(reason, `stack ${name} ${stateText}`, because).map((own) => (isSummary ? { ...own, isSummary } : own));
}

function serviceProblems({ servicesBelowStrength, services = [], stacks = [] }: Workloads): HealthProblem[] {
  // Missing tasks are expected while a stack is deployed or removed, and the stack is reported instead.
  const changing = stacks.filter(({ state }) => state === 'Deploying' || state === 'Removing');
  return servicesBelowStrength.flatMap(({ name, running, declared }) => {
    if (changing.some((stack) => name.startsWith(`${stack.name}_`))) return [];
    const cause = services.find((service) => service.name === name)?.cause;
    const tasks = `${running} of ${declared} tasks running${cause ? `; ${cause.message}` : ''}`;
    return running === 0
      ? problem('ServiceDown', `service ${name} is down`, tasks)
      : problem('ServiceDegraded', `service ${name} is degraded`, tasks);
  });
}

/** In a crash loop, all tasks run most of the time. A failed update is reported by its stack. */
export const crashLoopsOf = ({ services = [], servicesBelowStrength }: Workloads) =>
  services.filter(
    ({ name, cause, job, update, running }) =>
      cause && !job && !update && running > 0 && !servicesBelowStrength.some((other) => other.name === name),
  );

function backupProblems({ service, state, because, restoreTestFailed }: Backup): HealthProblem[] {
  const restoreTest = (detail: string) => problem('RestoreTestFailed', `the restore test of ${service} failed`, detail);
  switch (state) {
    case 'None':
      return [];
    case 'Good':
    case 'Waiting':
    case 'Running':
      return restoreTestFailed === undefined ? [] : restoreTest(restoreTestFailed);
    case 'Unproved':
      return restoreTest(because);
    case 'Old':
      return problem('BackupOverdue', `the backup of ${service} is overdue`, because);
    case 'Shrank':
      return problem('BackupShrank', `the latest backup of ${service} is much smaller than the previous one`, because);
    case 'AwaitingRestore':
      return problem('AwaitingRestore', `service ${service} is waiting for its data to be restored`, because);
    default:
      return problem('BackupFailed', `the backup of ${service} failed`, because);
  }
}

/** The backup warnings that mean that the live service may lack data. */
const dataLossProblems = ({ service, warnings = [] }: Backup): HealthProblem[] =>
  warnings.flatMap(({ reason }) => {
    if (reason === 'NotRestored') return problem(reason, `service ${service} started without its backed-up data`);
    return reason === 'RowsLost' ? problem('BackupShrank', `tables of ${service} lost most of their rows`) : [];
  });

/** The sentence for a cluster whose nodes are ready. */
export function describeHealth(problems: readonly HealthProblem[]): string {
  const [worst] = problems;
  if (!worst) return 'everything is as declared';
  const others = problems.filter(({ isSummary }) => !isSummary).length - 1;
  return others > 0 ? `${worst.message} (and ${others} more ${others === 1 ? 'problem' : 'problems'})` : worst.message;
}

/** Phases in which skep does not manage the workloads. */
const UNMANAGED: readonly ClusterStatus['phase'][] = ['Pending', 'Deleting', 'Deleted', 'Orphaned'];

/**
 * The problem that belongs in the headline. Any phase other than Ready already shows that the cluster is not as declared,
 * so only an error is added to it.
 */
export function headlineProblemOf(status: Workloads & Pick<ClusterStatus, 'phase'>): HealthProblem | undefined {
  if (UNMANAGED.includes(status.phase)) return undefined;
  const [worst] = healthProblemsOf(status);
  return worst && (status.phase === 'Ready' || HEALTH_SEVERITY[worst.reason] === 'error') ? worst : undefined;
}
