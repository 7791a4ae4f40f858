import { ON_SERVER, SKEP } from '../../../model/commands.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { moveSourceOf } from '../../../model/data/move-source.ts';
import { parseReplacedVolume, replacedIdOf, replacedKeyOf } from '../../../model/data/replaced-data.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent, nodesOfCopies, type VolumeCopy } from '../../../model/data/volumes.ts';
import { type Advice, commandStep } from '../../../model/diagnosis.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import {
  lastBackupOfData,
  recoverySteps,
  returnPrerequisite,
  returnStep,
} from '../../../model/problems/recovery-steps.ts';
import type { LocalDataItem } from '../../../model/swarm/local-data-item.ts';
import { reachableNode } from '../backups/data-nodes.ts';
import { displacementAdvice } from '../data/displacement-advice.ts';
import { futureUsers } from '../data/users.ts';
import { matchesMountName } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import type { Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { hasLeftOnlyDownload } from './attempts.ts';
import { stackHeldForData } from './readiness.ts';

/** Explains a volume that keeps a node, although no service runs on it there. Each step affects only that volume. */

export interface Leftover {
  readonly obstacle: string;
  readonly steps: readonly Advice[];
}

export function leftoverOf(
  { kind, name }: LocalDataItem,
  { machine, member }: Node,
  situation: LiveSituation,
): Leftover {
  const { record, swarm, copies } = situation;
  const { cluster } = record;
  const hostname = member?.hostname ?? machine.id;
  const replaced = parseReplacedVolume(name);
  if (replaced) {
    const id = replacedIdOf(machine.id, replacedKeyOf(replaced));
    return {
      obstacle: `${name} has data of ${replaced.service} that a restore, an upgrade or a move has replaced`,
      steps: [
        commandStep(
          `check whether you still need the replaced data of ${replaced.service}: `,
          SKEP.listReplaced(cluster, id),
        ),
        commandStep('delete only that replaced data: ', SKEP.removeReplaced(cluster, id)),
      ],
    };
  }
  for (const service of swarm.services) {
    const { displaced } = service;
    if (displaced?.from.includes(hostname) && displaced.volumes.includes(name))
      return {
        obstacle: describeDisplacement(service.name, displaced),
        steps: displacementAdvice(cluster, service, displaced, swarm),
      };
  }
  const removal =
    kind === 'volume' &&
    commandStep(
      `if you no longer need ${name}, remove the exited containers that mount it, and run `,
      ON_SERVER.removeVolume(name),
      ` on ${hostname}`,
    );
  const canceled = record.rollout?.moves?.findLast(({ to, volumes }) => to === hostname && volumes.includes(name));
  if (canceled && hasLeftOnlyDownload(canceled, situation))
    return {
      obstacle: `${name} has only the download of a canceled move from ${canceled.from}, which has the original`,
      steps: [removal],
    };
  const copy = copies.find(({ source, disk }) => source === name && disk?.node === hostname);
  if (copy?.mark === 'superseded' || copy?.mark === 'abandoned') return outdatedCopyOf(copy, removal, situation);
  // A stopped service, a job, or a service that is yet to be deployed gets its data back with its next task.
  const isNeeded = [...swarm.services.map(userOf), ...futureUsers(situation)].some(({ sources }) =>
    sources.some((source) => matchesMountName(name, source)),
  );
  const held = !isNeeded && stackHeldForData(situation);
  return {
    obstacle: `no replicated service on the node uses ${name}`,
    steps: [held ? `first resolve the hold of stack ${held.name}, which may need ${name}` : !isNeeded && removal],
  };
}

/** Explains a copy that its services have left. Its removal is advised only while the current data is available. */
function outdatedCopyOf(copy: VolumeCopy, removal: Advice, situation: LiveSituation): Leftover {
  const { record, swarm, copies } = situation;
  const { cluster } = record;
  const name = copy.source;
  const current = copiesOfSources(copies, [name]).filter((other) => isCurrent(other) && other.disk);
  const isReachable = ({ disk }: VolumeCopy): boolean => reachableNode(disk?.node ?? '', situation) !== null;
  const service = swarm.services.find((user) => !isJob(user) && user.localData.includes(name));
  const files = moveSourceOf(copy, record, swarm.services);
  // The record has no copy on a node that discards its data.
  const pin = current.length === 0 && service && pinnedNodeFromConstraints(service);
  const isAvailable = pin
    ? reachableNode(pin, situation) !== null
    : current.length === 0 || current.some((other) => other.mark !== 'lost' && isReachable(other));
  if (isAvailable)
    return {
      obstacle: `the service of ${name} now has its data on another node, and the copy that it left here may have writes that the current data lacks`,
      steps: [
        service &&
          files &&
          returnStep(
            files.isDiverged ? 'to give up the later writes,' : `if ${service.name} has not worked since its move,`,
            cluster,
            service.name,
            files,
          ),
        removal,
      ],
    };
  const nodes = pin ? [pin] : nodesOfCopies(current);
  const obstacle = `${name} may be the only copy of its data, because ${nodes.join(', ')} is unreachable or no longer has that data`;
  if (!service) return { obstacle, steps: [] };
  // `--lost-node` does not apply to a node that has lost only the volume.
  const good = current.some(isReachable)
    ? undefined
    : lastBackupOfData(service, swarm.services, record.backups, copies);
  const backup = good && { node: nodes[0] ?? '', at: good.at };
  const condition = `if the data on ${nodes.join(', ')} is permanently lost`;
  return {
    obstacle,
    steps: [
      commandStep(`keep ${name} until ${service.name} has its data again. See `, SKEP.status(cluster)),
      ...(files ? [returnPrerequisite(record), ...recoverySteps(condition, cluster, service.name, backup, files)] : []),
    ],
  };
}
