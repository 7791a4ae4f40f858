import {
  API_LIMIT_EFFECT,
  agentVersionOf,
  exceedsApiLimit,
  hasApiLimit,
  upgradeAgentStep,
} from '../../../model/agent-version.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import type { Situation } from '../situation.ts';

/**
 * Holds a rollout that would give a manager a Docker on which its agent refuses service updates. Null if the managers
 * already have such a Docker, because the rollout then makes nothing worse.
 */
export function oldAgentHold({ desired, record, nodes, infrastructure }: Situation): Hold | null {
  const { version } = desired.spec.spec.engine;
  const agent = agentVersionOf(desired.spec);
  if (version === null || !exceedsApiLimit(version) || !hasApiLimit(agent)) return null;
  const isUpgrade = nodes.some(
    ({ machine, member, pool }) =>
      pool?.role === 'manager' && member && !exceedsApiLimit(member.engineVersion) && isOutdated(machine, pool, record),
  );
  if (!isUpgrade) return null;
  return {
    reason: 'ReplacementHeld',
    what: 'replace outdated nodes',
    why: `new nodes would get Docker ${version} and the agent of skep ${agent}, which ${API_LIMIT_EFFECT}`,
    ...clearedBy(upgradeAgentStep(record.cluster, infrastructure.controllerAgent)),
  };
}
