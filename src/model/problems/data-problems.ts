import type { ClusterStatus } from '../status/status.ts';
import type { NoticeKind, ProblemReason } from './catalog.ts';
import { type ClusterProblem, clusterProblem, described } from './cluster-problem.ts';
import { serviceSubject } from './subject.ts';

export type DataInputs = Pick<ClusterStatus, 'backups' | 'jobs'>;
type Backup = NonNullable<DataInputs['backups']>[number];

/** A problem of a backup or job, and the kind of the notice that has its remedy. */
export type DataProblem = readonly [problem: ClusterProblem, notice?: NoticeKind];

export const dataProblemsOf = ({ backups = [], jobs = [] }: DataInputs): readonly DataProblem[] => [
  ...backups.flatMap((backup) => [...stateProblems(backup), ...dataLossProblems(backup)]),
  ...jobs.flatMap(({ service, state, because }): DataProblem[] => {
    const problem = (reason: ProblemReason, outcome: string): ClusterProblem =>
      clusterProblem(reason, {
        source: 'job',
        subject: serviceSubject(service),
        ...described(`job ${service} ${outcome}`, because),
      });
    if (state === 'Failed') return [[problem('JobFailed', 'failed')]];
    return state === 'Missed' ? [[problem('JobMissed', 'missed a run'), 'JobMissed']] : [];
  }),
];

const backupProblem = (reason: ProblemReason, service: string, summary: string, cause?: string): ClusterProblem =>
  clusterProblem(reason, { source: 'backup', subject: serviceSubject(service), ...described(summary, cause) });

function stateProblems({ service, state, because, restoreTestFailed }: Backup): readonly DataProblem[] {
  const problem = (reason: ProblemReason, summary: string) => backupProblem(reason, service, summary, because);
  const restoreTest = `the restore test of ${service} failed`;
  switch (state) {
    case 'None':
      return [];
    case 'Good':
    case 'Waiting':
    case 'Running':
      if (restoreTestFailed === undefined) return [];
      return [[backupProblem('RestoreTestFailed', service, restoreTest, restoreTestFailed)]];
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
  warnings.flatMap(({ reason, message }): DataProblem[] => {
    if (reason === 'RowsLost')
      return [[backupProblem('BackupShrank', service, `tables of ${service} lost most of their rows`), 'BackupShrank']];
    if (reason !== 'NotRestored') return [];
    const problem = backupProblem(reason, service, `service ${service} started without its backed-up data`);
    return [[{ ...problem, cause: message, notification: { reason, text: `${problem.message}: ${message}` } }]];
  });
