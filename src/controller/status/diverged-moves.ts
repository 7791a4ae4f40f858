import { SKEP } from '../../model/commands.ts';
import { userOf } from '../../model/data/data-users.ts';
import { recordedCopies } from '../../model/data/legacy-volumes.ts';
import { moveSourceOf } from '../../model/data/move-source.ts';
import { withRecordedDisplacements } from '../../model/data/recorded-displacements.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import { describeDivergence, returnPrerequisite, returnStep } from '../../model/problems/recovery-steps.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { isJob } from '../plan/drains/placement.ts';
import type { StatusInput } from './status-input.ts';

/**
 * One notice for each unverified move whose services have since run on other data. A source that is due for removal has a
 * hold instead.
 */
export function divergedMoveNotices({ observed, record, plan }: StatusInput): Notice[] {
  const swarm =
    observed.swarm.ok && observed.swarm.value ? withRecordedDisplacements(observed.swarm.value, record) : null;
  if (!swarm || !record) return [];
  const { cluster } = record;
  const advised = (plan?.holds ?? []).flatMap(({ nextSteps = [] }) => nextSteps.map(({ command }) => command));
  const sources = recordedCopies(record, swarm.services).flatMap((copy) => {
    const source = moveSourceOf(copy, record, swarm.services);
    const isMember = swarm.members.some(({ hostname }) => hostname === source?.node);
    return source?.isDiverged && isMember ? { ...source, volume: copy.source } : [];
  });
  // The volumes of one move return together.
  const moves = new Map(sources.map((source) => [`${source.node} ${source.until}`, source]));
  return [...moves.values()].flatMap((source): Notice[] => {
    const { node, services, volume } = source;
    const group = swarm.services.filter((candidate) => services.includes(candidate.name) && !isJob(candidate));
    const service = (group.find((candidate) => userOf(candidate).writes.includes(volume)) ?? group[0])?.name;
    if (!service || services.some((name) => advised.includes(SKEP.returnToSource(cluster, name, node)))) return [];
    return [
      {
        kind: 'MoveDiverged',
        subject: serviceSubject(service),
        what: describeDivergence(service, source),
        ...remediedBy(
          commandStep(`to read or delete the files on ${node}, find them with `, SKEP.listReplaced(cluster)),
          returnPrerequisite(record),
          returnStep('to give up the later writes,', cluster, service, source),
        ),
      },
    ];
  });
}
