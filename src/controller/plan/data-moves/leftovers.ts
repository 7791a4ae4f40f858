import { ON_SERVER, SKEP } from '../../../model/commands.ts';
import { moveSourceOf } from '../../../model/data/move-source.ts';
import { parseReplacedVolume, replacedIdOf, replacedKeyOf } from '../../../model/data/replaced-data.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { type Advice, commandStep } from '../../../model/diagnosis.ts';
import { returnStep } from '../../../model/problems/recovery-steps.ts';
import type { LocalDataItem } from '../../../model/swarm/local-data-item.ts';
import { reachableNode } from '../backups/data-nodes.ts';
import { displacementAdvice } from '../data/displacement-advice.ts';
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
  const canceled = record.rollout?.moves?.findLast(({ to, volumes }) => to === hostname && volumes.includes(name));
  if (canceled && hasLeftOnlyDownload(canceled, situation))
    return { obstacle: `${name} has only the download of a canceled move from ${canceled.from}`, steps: [] };
  const copy = copies.find(({ source, disk }) => source === name && disk?.node === hostname);
  const isOutdated = copy?.mark === 'superseded' || copy?.mark === 'abandoned';
  const current = nodesOfCopies(copiesOfSources(copies, [name]).filter(isCurrent));
  if (isOutdated && current.length > 0 && !current.some((node) => reachableNode(node, situation))) {
    const files = moveSourceOf(copy, record, swarm.services);
    const service = files?.services[0];
    return {
      obstacle: `${name} may be the only copy of its data, because ${current.join(', ')} is unreachable or no longer exists`,
      steps:
        files && service ? [returnStep(`if ${current.join(', ')} is permanently lost,`, cluster, service, files)] : [],
    };
  }
  // A stopped service, or a job, gets its data back with its next task.
  const isNeeded = !isOutdated && swarm.services.some(({ localData }) => localData.includes(name));
  const held = !isOutdated && !isNeeded && stackHeldForData(situation);
  return {
    obstacle: isOutdated
      ? `the service of ${name} now has its data on another node, and the copy that it left here may have writes that the current data lacks`
      : `no replicated service on the node uses ${name}`,
    steps: [
      held && `first resolve the hold of stack ${held.name}, which may need ${name}`,
      kind === 'volume' &&
        !held &&
        !isNeeded &&
        commandStep(
          `if you no longer need ${name}, remove the exited containers that mount it, and run `,
          ON_SERVER.removeVolume(name),
          ` on ${hostname}`,
        ),
    ],
  };
}
