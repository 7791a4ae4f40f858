import { SKEP } from '../../../model/commands.ts';
import { type Advice, commandStep, losingData } from '../../../model/diagnosis.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';

type Lists = Readonly<Record<string, readonly string[]>>;

/**
 * The next steps for a node whose whole zone has failed. Auto Scaling prefers the zone with the fewest instances, so the
 * spec must omit the failed one before any replacement can succeed.
 * @param removal how an operator removes the node
 */
export function failedZoneAdvice(node: Node, removal: string, situation: Situation): readonly Advice[] {
  const { zone } = node.machine;
  const edit = withoutZone(zone, situation);
  const hasEdit = Object.keys(edit).length > 0;
  const remove = `${hasEdit ? 'if this hold remains after that,' : 'or'} ${removal}`;
  return [
    'the nodes recover',
    hasEdit &&
      commandStep(`or launch no more nodes in zone ${zone}: `, SKEP.updateLists(situation.record.cluster, edit)),
    hasGuardedData(node, situation) ? losingData(`${remove}, which gives up its local data`) : remove,
  ];
}

/** The fields that keep new instances out of the zone. Empty if they already do, or if no edit can. */
function withoutZone(zone: string, { desired, infrastructure }: Pick<Situation, 'desired' | 'infrastructure'>): Lists {
  const { aws, managers, workers } = desired.spec.spec;
  if (!aws || aws.template) return {};
  if (aws.network.vpcId) {
    const { subnetIds } = aws.network;
    const failed = infrastructure.machines.flatMap(
      (machine) => (machine.zone === zone && machine.instance?.subnet) || [],
    );
    const remaining = subnetIds.filter((subnet) => !failed.includes(subnet));
    if (remaining.length === 0 || remaining.length === subnetIds.length) return {};
    return {
      'spec.aws.network.subnetIds': remaining,
      // The load balancer has the nodes' subnets by default, and should not be changed during an outage.
      ...(aws.balancer?.subnetIds.length === 0 && { 'spec.aws.balancer.subnetIds': subnetIds }),
    };
  }
  const offered = infrastructure.zones ?? [];
  const edits = [managers, ...workers].flatMap(({ zones }, i) => {
    if (zones.length > 0 && !zones.includes(zone)) return [];
    const remaining = (zones.length > 1 ? zones : offered).filter((each) => each !== zone);
    return remaining.length > 0 ? [[`spec.${i === 0 ? 'managers' : `workers[${i - 1}]`}.zones`, remaining]] : [];
  });
  return Object.fromEntries(edits);
}
