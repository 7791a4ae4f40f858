import { API_LIMIT_EFFECT, agentUpgradeOf, agentVersionOf, hasApiLimit } from '../../../model/agent-version.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import type { SwarmFinding } from './finding.ts';

/** Names the limit of an old agent on AWS, whether or not Docker has reached it yet. Pure. */
export function checkAgent({ controllerAgent }: SwarmInspection, spec: ClusterSpec): readonly SwarmFinding[] {
  const agent = agentVersionOf(spec);
  if (!hasApiLimit(agent)) return [];
  return [
    {
      check: 'engine',
      level: 'warning',
      saw: `new nodes get the agent of skep ${agent}, which ${API_LIMIT_EFFECT}`,
      remediations: [agentUpgradeOf(spec.metadata.name, controllerAgent)],
    },
  ];
}
