import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { isBind } from '../../../model/data/volumes.ts';
import { type Advice, commandStep, losingData } from '../../../model/diagnosis.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';

/** How a service that runs away from its earlier volumes returns to them, or continues without them. */
export function displacementAdvice(
  cluster: string,
  { name, deployment, replicas }: ServiceView,
  { volumes, from: dataNodes, to }: NonNullable<ServiceView['displaced']>,
  { members }: SwarmView,
): readonly Advice[] {
  const [node = ''] = dataNodes;
  if (!members.some(({ hostname }) => hostname === node))
    return [
      losingData(`${node} is no longer in the swarm: restore a backup of ${name}, which replaces its present data`),
      losingData(`or, to continue without the earlier data, constrain ${name} with node.hostname==${to[0]}`),
    ];
  // Engines do not report whether an unused host directory exists.
  const accept = volumes.some(isBind)
    ? `to continue on ${to[0]}, constrain ${name} with node.hostname==${to[0]}`
    : losingData(`to continue without that data, remove the earlier volume on ${dataNodes.join(', ')}`);
  if ((replicas ?? 1) > 1) return [`to return to that data, constrain ${name} to the nodes that have it`, accept];
  // The stack's next deployment would remove a constraint that is not in its files.
  return deployment === undefined
    ? [commandStep('to return to that data, run ', REMEDIATION_COMMANDS.pinToNode(cluster, name, node)), accept]
    : [
        `to return to that data, add node.hostname==${node} to deploy.placement.constraints of ${name} in its stack's file`,
        accept,
      ];
}
