import { runAgent } from '../agent/agent.ts';
import type { AgentTimes } from '../agent/agent-options.ts';
import { GROUP_TAG, type InstanceIdentity, readIdentity, readTag } from '../agent/identity.ts';
import { createMetadata, type MetadataClient } from '../agent/metadata.ts';
import { createLocalNode } from '../agent/own-node.ts';
import { followPublicAddress } from '../agent/public-address.ts';
import { createTermination } from '../agent/termination/termination.ts';
import { runTaskGroup } from '../base/concurrency.ts';
import type { EventSink } from '../base/events.ts';
import { ok, type Result } from '../base/result.ts';
import { minorOf } from '../base/versions.ts';
import type { AgentRunOptions } from '../cli/context.ts';
import { createLogSink } from '../controller/store/log-sink.ts';
import type { ClusterName, MachineId } from '../model/ids.ts';
import { describeProblem, type Problem, refused } from '../model/problem.ts';
import { createDynamoDb } from '../providers/aws/dynamodb.ts';
import { createTable } from '../providers/aws/table/table.ts';
import {
  createAutoScaling,
  createTerminationHook,
  TERMINATION_HOOK,
  type TerminationHook,
} from '../providers/aws/termination-hook.ts';
import { createHostEngine } from '../providers/local/host.ts';
import type { RunDeps } from './run-skep.ts';

export interface AgentRunDeps extends Pick<RunDeps, 'clock' | 'random' | 'failpoint' | 'version' | 'log'> {
  /** `DOCKER_HOST`. */
  readonly dockerHost: string | undefined;
  /** `AWS_EC2_METADATA_SERVICE_ENDPOINT`. */
  readonly metadataEndpoint: string | undefined;
  readonly times: AgentTimes;
}

/** Delay before retrying unresponsive instance metadata. Each read itself retries for 5 s. */
const METADATA_RETRY_MS = 5_000;

const NO_GROUP = `instance metadata has no tag ${GROUP_TAG}: termination cannot be delayed while this instance drains`;

/** `skep agent`: builds the agent's dependencies and runs it until it is stopped. Returns the exit code. */
export async function runSkepAgent(options: AgentRunOptions, deps: AgentRunDeps, signal: AbortSignal): Promise<number> {
  const { dockerHost, metadataEndpoint, clock, random, version, failpoint, times } = deps;
  const sink = createLogSink({ level: 'info', format: 'json', clock, write: deps.log, color: false });
  const metadata = createMetadata({ clock, endpoint: metadataEndpoint });
  const identity = await waitForIdentity(metadata, deps, sink, signal);
  if (!identity) return 0;
  const cluster = options.cluster as ClusterName;
  const machine = identity.instanceId as MachineId;
  const { arn, address, hash } = identity;
  const client = createDynamoDb({ region: identity.region });
  const writer = minorOf(version);
  const table = createTable({ client, name: options.table, writer, clock, random });
  const engine = createHostEngine(dockerHost, clock);
  const node = createLocalNode({ cluster, machine, address, engine, clock, failpoint });
  const scaling = createAutoScaling({ region: identity.region });
  const findHook = async (stop: AbortSignal): Promise<Result<TerminationHook, Problem>> => {
    const group = await readTag(metadata, GROUP_TAG, stop);
    if (!group.ok) return group;
    if (group.value === null) return refused(NO_GROUP);
    const hookOptions = { clock, group: group.value, hook: TERMINATION_HOOK, instanceId: identity.instanceId };
    return ok(createTerminationHook({ ...hookOptions, client: scaling }));
  };
  const common = { cluster, machine, table, clock, random, sink };
  const termination = createTermination({ ...common, metadata, findHook, observe: node.observe, engine: node.engine });
  const { current: publicAddress, run: followAddress } = followPublicAddress(metadata, clock);
  const agent = { ...common, arn, address, publicAddress, hash, node, leaving: termination.leaving, failpoint, times };
  try {
    await runTaskGroup(signal, (inner) => [runAgent(agent, inner), termination.run(inner), followAddress(inner)]);
    return 0;
  } finally {
    engine.close();
    client.destroy();
    scaling.destroy();
  }
}

/**
 * Retries reading the instance identity, without which the agent cannot work. Returns null if the agent is stopped
 * first.
 */
async function waitForIdentity(
  metadata: MetadataClient,
  { clock }: AgentRunDeps,
  sink: EventSink,
  signal: AbortSignal,
): Promise<InstanceIdentity | null> {
  try {
    for (let hasLogged = false; ; hasLogged = true) {
      const result = await readIdentity(metadata, signal);
      if (result.ok) return result.value;
      if (!hasLogged) sink.emit('SKP605', { what: describeProblem(result.problem) });
      await clock.sleep(METADATA_RETRY_MS, signal);
    }
  } catch (error) {
    if (signal.aborted) return null;
    throw error;
  }
}
