import type { StoredDiagnosis } from '../diagnosis.ts';
import type { ClusterStatus } from '../status/status.ts';
import type { NoticeKind, ProblemReason } from './catalog.ts';
import { type ClusterProblem, clusterProblem, describedWithSteps } from './cluster-problem.ts';
import { withStepsThatFit } from './steps-that-fit.ts';
import { serviceSubject } from './subject.ts';

export type DataInputs = Pick<ClusterStatus, 'backups' | 'jobs'>;
type Backup = NonNullable<DataInputs['backups']>[number];

/** A problem of a backup or job, and the kind of the notice that has its remedy. */
export type DataProblem = readonly [problem: ClusterProblem, notice?: NoticeKind];

export const dataProblemsOf = ({ backups = [], jobs = [] }: DataInputs): readonly DataProblem[] => [
  ...backups.flatMap((backup) => [...stateProblems(backup), ...dataLossProblems(backup)]),
  ...jobs.flatMap((job): DataProblem[] => {
    const { service, state } = job;
    const problem = (reason: ProblemReason, outcome: string): ClusterProblem =>
      clusterProblem(reason, {
        source: 'job',
        subject: serviceSubject(service),
        ...describedWithSteps(reason, `job ${service} ${outcome}`, job),
      });
    if (state === 'Failed') return [[problem('JobFailed', 'failed')]];
    return state === 'Missed' ? [[problem('JobMissed', 'missed a run'), 'JobMissed']] : [];
  }),
];

const backupProblem = (
  reason: ProblemReason,
  service: string,
  summary: string,
  why: StoredDiagnosis = { because: '' },
): ClusterProblem =>
  clusterProblem(reason, {
    source: 'backup',
    subject: serviceSubject(service),
    ...describedWithSteps(reason, summary, why),
  });

function stateProblems(backup: Backup): readonly DataProblem[] {
  const { service, state, restoreTestFailed } = backup;
  const problem = (reason: ProblemReason, summary: string) => backupProblem(reason, service, summary, backup);
  const restoreTest = `the restore test of ${service} failed`;
  switch (state) {
    case 'None':
      return [];
    case 'Good':
    case 'Waiting':
    case 'Running':
      if (restoreTestFailed === undefined) return [];
      return [[backupProblem('RestoreTestFailed', service, restoreTest, { because: restoreTestFailed })]];
    case 'Unproved':
      return [[problem('RestoreTestFailed', restoreTest), 'RestoreOld']];
    case 'Old':
      return [[problem('BackupOverdue', `the backup of ${service} is overdue`), 'BackupOld']];
    case 'Shrank':
      return [
        [
          problem('BackupShrank', `the latest backup of ${service} is much smaller than the previous one`),
          'BackupShrank',
        ],
      ];
    case 'AwaitingRestore':
      return [[problem('AwaitingRestore', `service ${service} is waiting for its data to be restored`)]];
    default:
      return [[problem('BackupFailed', `the backup of ${service} failed`)]];
  }
}

/** The backup warnings that mean that the live service may lack data. */
const dataLossProblems = ({ service, warnings = [] }: Backup): readonly DataProblem[] =>
  warnings.flatMap(({ reason, message, cause = message, nextSteps }): DataProblem[] => {
    if (reason === 'RowsLost')
      return [[backupProblem('BackupShrank', service, `tables of ${service} lost most of their rows`), 'BackupShrank']];
    if (reason !== 'NotRestored') return [];
    const problem = backupProblem(reason, service, `service ${service} started without its backed-up data`);
    const text = withStepsThatFit(`${problem.message}: ${cause}`, nextSteps, '; ');
    return [[{ ...problem, cause, nextSteps, notification: { reason, text } }]];
  });
