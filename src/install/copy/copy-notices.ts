import { ON_SERVER, SKEP, withName } from '../../model/commands.ts';
import { commandStep, type NextStep, remediedBy } from '../../model/diagnosis.ts';
import type { InstalledConfig } from '../../model/installed/layout.ts';
import { nodeSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import type { ControllerRun } from './copy-options.ts';

/** Problems of the installed copies themselves, for the cluster's status. */
export function copyNotices(
  run: Pick<ControllerRun, 'mode' | 'problem' | 'diskProblem' | 'peers' | 'copies'>,
  { cluster, machine }: Pick<InstalledConfig, 'cluster' | 'machine'>,
  hasHeartbeat: boolean,
): readonly Notice[] {
  const showLog = (name: string): NextStep => commandStep(`otherwise see on ${name}: `, ON_SERVER.showControllerLog());
  if (run.mode() === 'observe') {
    const why = run.problem() ?? 'no copy holds the lease';
    const what = `no copy of skep is leading, so the copy on ${machine} observes but changes nothing (${why})`;
    return [{ kind: 'NoLeader', what, ...remediedBy('resolve the holds above, if any', showLog(machine)) }];
  }
  const unavailable = run.peers().flatMap(({ machine: peer, error, report }): readonly Notice[] => {
    const why = error ?? (report?.role === 'excluded' ? report.problem : null);
    if (why === null || !run.copies().includes(peer)) return [];
    const what = `the copy of skep on ${peer} cannot take over: ${withName(why, cluster)}`;
    return [
      {
        kind: 'StandbyUnavailable',
        subject: nodeSubject(peer),
        what,
        ...remediedBy('start the server if it is off', showLog(peer)),
      },
    ];
  });
  const disks = [
    { name: machine, problem: run.diskProblem(), effect: 'leads, but its files and statuses are not stored' },
    ...run
      .peers()
      .map(({ machine: name, report }) => ({ name, problem: report?.diskProblem, effect: 'cannot take over' })),
  ].flatMap(({ name, problem, effect }): readonly Notice[] => {
    if (!problem) return [];
    const what = `the copy of skep on ${name} ${effect}, because ${problem}`;
    const cure = `free space on that file system of ${name}, or make it writable. The copy then recovers by itself`;
    return [{ kind: 'ControllerDisk', subject: nodeSubject(name), what, ...remediedBy(cure) }];
  });
  return [...disks, ...unavailable, ...(hasHeartbeat ? [] : [noHeartbeat(cluster)])];
}

const noHeartbeat = (cluster: string): Notice => ({
  kind: 'NoHeartbeat',
  what: 'skep runs on the managers, so nobody is notified if all of them fail',
  ...remediedBy(
    commandStep(
      'add "heartbeat URL" to the file with all your receivers, with the URL of a monitor such as Healthchecks, and run ',
      SKEP.push(cluster, { notifyFile: 'FILE' }),
      ' (see docs/guides/monitoring.md#heartbeat)',
    ),
  ),
});
