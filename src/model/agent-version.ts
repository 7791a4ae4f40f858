import { z } from 'zod';
import { compareVersions, isNewerMinor } from '../base/versions.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { SKEP } from './commands.ts';
import { commandStep, type NextStep } from './diagnosis.ts';

/**
 * The oldest minor version of the AWS agent that this controller works with. Raise it when the controller needs a field
 * or a behavior that this agent lacks, even if no item format changes. Clusters must then replace their nodes first.
 */
export const OLDEST_SUPPORTED_AGENT = '0.10';

export const isSupportedAgent = (version: string): boolean => !isNewerMinor(OLDEST_SUPPORTED_AGENT, version);

/** The name of a release that skep uploaded, or of an archive from `npm run build:agent`. */
const ARCHIVE_NAME = /\/(?:releases\/([^/]+)-[0-9a-f]{12}|skep-agent-([^/]+)-linux-\w+)\.tgz$/;
const withAgentSchema = z.object({ agent: z.object({ source: z.string() }) });

/**
 * Null if there is no agent, or if the name of its archive has no version.
 * @param settings `spec.aws`, or a machine's entry in the record's `hashInputs`
 */
export function agentVersionIn(settings: unknown): string | null {
  const [, uploaded, built] = ARCHIVE_NAME.exec(withAgentSchema.safeParse(settings).data?.agent.source ?? '') ?? [];
  return uploaded ?? built ?? null;
}

/** The version of the agent that new nodes get. */
export const agentVersionOf = ({ spec }: ClusterSpec): string | null => agentVersionIn(spec.aws);

/**
 * The newest minor version of the controller that is known to work with this agent. Every version supports the agent of
 * the previous one, but what a later skep supports beyond that is unknown here.
 * @param own the minor version of this skep
 */
export function newestControllerFor(agent: string, own: string): string {
  const [major = 0, minor = 0] = agent.split('.').map(Number);
  const next = `${major}.${minor + 1}`;
  return isSupportedAgent(agent) && isNewerMinor(own, next) ? own : next;
}

/** A value of `spec.aws.agent`. */
export interface AgentArchive {
  readonly source: string;
  readonly sha256: string;
}

/** Agents before this version refuse to update services through Docker's API 1.57, which came with this engine. */
const API_LIMIT = { agent: '0.12', engine: '29.10.0' } as const;

/** Whether the agent has that limit. False if its version is unknown. */
export const hasApiLimit = (agent: string | null): boolean => agent !== null && isNewerMinor(API_LIMIT.agent, agent);

/** @param engine a version of Docker. False if it is unknown */
export const exceedsApiLimit = (engine: string): boolean =>
  /^\d/.test(engine) && compareVersions(engine, API_LIMIT.engine) >= 0;

/** The operations that go through a manager's agent. Deployments, restores and moves use SSH. */
export const API_LIMIT_EFFECT =
  'refuses to update services on Docker 29.10 and later, which stops scheduled jobs, rebalancing and surge drains';

/** @param available the controller's own release, if the nodes can download it */
export function agentUpgradeOf(cluster: string, available: AgentArchive | undefined) {
  return available && !hasApiLimit(agentVersionIn({ agent: available }))
    ? { description: 'upgrade the agent, which replaces each node once', command: SKEP.updateAgent(cluster, available) }
    : {
        description: `upload the agent of skep ${API_LIMIT.agent} or later, and declare it, which replaces each node once`,
        command: SKEP.updateAgent(cluster, { source: 'URL', sha256: 'CHECKSUM' }),
      };
}

export function upgradeAgentStep(cluster: string, available: AgentArchive | undefined): NextStep {
  const { description, command } = agentUpgradeOf(cluster, available);
  return commandStep(`${description}: `, command);
}
