import {
  API_LIMIT_EFFECT,
  agentVersionIn,
  agentVersionOf,
  exceedsApiLimit,
  hasApiLimit,
  upgradeAgentStep,
} from '../../model/agent-version.ts';
import { remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Notice } from '../../model/status/status.ts';

/** The managers whose agent is too old for their Docker. A worker's agent updates no services. */
export function apiLimitNotices({ infrastructure }: Observed, record: ClusterRecord | null): Notice[] {
  if (!infrastructure.ok || !record?.spec.spec.aws) return [];
  const { machines, controllerAgent } = infrastructure.value;
  const affected = machines.flatMap(({ id, hash, engine }) =>
    engine?.isManager && exceedsApiLimit(engine.version) && hasApiLimit(agentVersionIn(record.hashInputs[hash]))
      ? id
      : [],
  );
  if (affected.length === 0) return [];
  const step = hasApiLimit(agentVersionOf(record.spec))
    ? upgradeAgentStep(record.cluster, controllerAgent)
    : 'let the rollout replace these nodes, because the spec already has a newer agent';
  return [{ kind: 'OlderAgent', what: `the agent on ${affected.join(', ')} ${API_LIMIT_EFFECT}`, ...remediedBy(step) }];
}
