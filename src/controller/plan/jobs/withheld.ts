import { ON_SERVER } from '../../../model/commands.ts';
import { copiesOfSources, describeCopy, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { commandStep, diagnosed, losingData, storedDiagnosis } from '../../../model/diagnosis.ts';
import type { JobRecord, JobState } from '../../../model/jobs/job.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { mustJobWait } from '../data/jobs-on-data.ts';
import { isJob } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { hasRunStarted } from './job-state.ts';

/** The state of a job whose due run skep does not start, because of where its data is. Null for any other job. */
export function withheldStateOf(
  service: ServiceView,
  record: JobRecord,
  situation: LiveSituation,
): Pick<JobState, 'state' | 'because' | 'skipped'> | null {
  const isDue = record.run ? !hasRunStarted(record, service) : record.missed?.why === 'refused';
  if (!isDue || !mustJobWait(service, situation)) return null;
  const strays = strayCopiesOf(service, situation);
  if (strays.length === 0)
    return record.run
      ? { state: 'Waiting', because: 'a run is due, and waits until the job is pinned to its data' }
      : null;
  const skipped = `it cannot run, because ${strays.map(describeCopy).join(', ')} is not on the node that has the data which it shares`;
  const steps = strays.map(({ source, disk }) =>
    losingData(
      commandStep(
        `save what you need from ${source}, remove the exited containers that mount it, and run `,
        ON_SERVER.removeVolume(source),
        ` on ${disk?.node}, or remove that node. The job then starts with an empty volume`,
      ),
    ),
  );
  return { state: 'Missed', skipped, ...storedDiagnosis(diagnosed(skipped, ...steps)) };
}

/** The volumes that only jobs mount, and that stayed behind when a restore put the job's other volumes on another node. */
function strayCopiesOf({ localData }: ServiceView, { copies, swarm, record }: LiveSituation) {
  if ((record.backups?.move?.phase ?? 'over') !== 'over') return [];
  const current = copiesOfSources(copies, localData).filter(isCurrent);
  const shared = current.filter(({ source }) =>
    swarm.services.some((other) => !isJob(other) && other.localData.includes(source)),
  );
  const [node] = nodesOfCopies(shared);
  const present = current.flatMap(({ source, disk }) => (disk?.node === node ? source : []));
  return node === undefined
    ? []
    : current.filter((copy) => copy.isUnplaced && !shared.includes(copy) && !present.includes(copy.source));
}
