import { describeError } from '../../../base/events.ts';
import type { Random } from '../../../base/random.ts';
import { removeContainer, runContainer } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { EngineError } from '../../../docker/engine-error.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { NodeTestResult } from '../../../model/hosts/host-facts.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { machineOptions } from '../machine-options.ts';
import { labelFilter } from '../names.ts';
import { ensureNodeImage, type ImageDependencies } from './node-image.ts';

type LocalSpec = ClusterSpec['spec']['local'];

export interface NodeTestDependencies extends ImageDependencies {
  readonly random: Random;
}

/**
 * The minimal options for running swarms with tasks and overlay networks on engines that reject `privileged` (measured
 * on 20.10 to 28.5). Tried after the options in the spec.
 */
export const MINIMAL_PRIVILEGES = {
  privileged: false,
  capAdd: ['SYS_ADMIN', 'NET_ADMIN'],
  securityOpt: ['seccomp=unconfined', 'systempaths=unconfined'],
  binds: ['/sys/fs/cgroup:/sys/fs/cgroup:rw'],
} satisfies Partial<LocalSpec>;
/** A node's engine responds after 0.6–2 s (measured), so a minute is generous. */
const NODE_START_TIMEOUT_MS = 60_000;
const REMOVAL_TIMEOUT_MS = 30_000;
/** No test takes this long, so an older container was left by one that was killed. */
const STALE_AFTER_MS = 10 * 60_000;
/**
 * The owner label of the test node. Cluster owners have longer or user-chosen names, and this owner has no
 * clusters.
 */
const OWNER = 'probe';

/** Tests whether the local Docker engine can run a node, by running one and removing it. */
export async function tryNode(
  dependencies: NodeTestDependencies,
  local: LocalSpec,
  pull: boolean,
  signal: AbortSignal,
): Promise<NodeTestResult> {
  try {
    return await runNodeTest(dependencies, local, pull, signal);
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'unknown', why: describeError(error) };
  }
}

async function runNodeTest(
  dependencies: NodeTestDependencies,
  local: LocalSpec,
  pull: boolean,
  signal: AbortSignal,
): Promise<NodeTestResult> {
  const image = await ensureNodeImage(dependencies, local.image, pull, signal);
  if ('why' in image) return { kind: 'no-image', why: image.why };
  await removeStaleTestNodes(dependencies, signal).catch(() => signal.throwIfAborted()); // the next test retries
  const reasons: string[] = [];
  for (const overrides of local.privileged ? [{}, MINIMAL_PRIVILEGES] : [{}]) {
    const suffix = Object.keys(overrides).length > 0 ? ' without privileged' : '';
    dependencies.onProgress(`testing whether a node can run here${suffix} …`);
    const failure = await runTestNode(dependencies, { ...local, ...overrides }, signal);
    if (failure === null) return { kind: 'runs', imageOrigin: image.origin, further: overrides };
    reasons.push(failure);
  }
  return { kind: 'fails', why: reasons.join('; without privileged: ') };
}

/** Returns null if the node's engine started and responded, or else the reason for the failure. */
async function runTestNode(
  dependencies: NodeTestDependencies,
  local: LocalSpec,
  signal: AbortSignal,
): Promise<string | null> {
  const { host, clock, random } = dependencies;
  const name = `skep-probe-${random.id(6)}`;
  try {
    await runContainer(host, name, await containerFor(name, local, clock.now()), signal);
    return await waitForEngine(dependencies, name, signal);
  } catch (error) {
    // Only an error from the engine itself is a test result.
    if (!(error instanceof EngineError)) throw error;
    return describeError(error);
  } finally {
    // This also runs after an interrupt, so it needs a signal of its own.
    await remove(host, name).catch(() => {}); // the next test removes it
  }
}

/** The container options of a regular node, but without a network. */
async function containerFor(name: string, local: LocalSpec, createdAt: number): Promise<Record<string, unknown>> {
  const request = { id: name as MachineId, pool: 'probe', zone: 'a', hash: 'v1:probe' };
  const facts = { owner: OWNER, cluster: name as ClusterName, request, address: '', createdAt };
  const { NetworkingConfig: _, ...rest } = await machineOptions(facts, local);
  return { ...rest, HostConfig: { ...(rest.HostConfig as object), NetworkMode: 'none' } };
}

const remove = (host: Engine, container: string): Promise<void> =>
  removeContainer(host, container, AbortSignal.timeout(REMOVAL_TIMEOUT_MS));

async function removeStaleTestNodes({ host, clock }: NodeTestDependencies, signal: AbortSignal): Promise<void> {
  const query = { all: true, filters: labelFilter({ [LABEL.owner]: OWNER, [LABEL.pool]: 'probe' }) };
  const rows = await host.call<readonly { Id: string; Names: readonly string[]; Labels: Record<string, string> }[]>(
    { method: 'GET', path: '/containers/json', query },
    signal,
  );
  const stale = rows.filter(
    ({ Names, Labels }) =>
      Names[0]?.startsWith('/skep-probe-') && clock.now() - Number(Labels[LABEL.created]) > STALE_AFTER_MS,
  );
  for (const { Id } of stale) await remove(host, Id).catch(() => {}); // another test may be removing it too
}

async function waitForEngine(
  { host, clock }: NodeTestDependencies,
  name: string,
  signal: AbortSignal,
): Promise<string | null> {
  const deadline = clock.monotonic() + NODE_START_TIMEOUT_MS;
  while (clock.monotonic() < deadline) {
    const { State } = await host.call<{ State: { Running: boolean; ExitCode: number } }>(
      { method: 'GET', path: `/containers/${name}/json` },
      signal,
    );
    const log = await readLog(host, name, signal);
    if (log.includes('API listen on')) return null;
    if (!State.Running)
      return `its engine exited with code ${State.ExitCode}: ${log.trim().split('\n').at(-1)?.slice(-200) ?? ''}`;
    await clock.sleep(200, signal);
  }
  return `its engine did not respond within ${NODE_START_TIMEOUT_MS / 1_000} s`;
}

async function readLog(host: Engine, name: string, signal: AbortSignal): Promise<string> {
  const stream = await host.stream(
    { method: 'GET', path: `/containers/${name}/logs`, query: { stdout: true, stderr: true, tail: 50 } },
    signal,
  );
  let text = '';
  for await (const chunk of stream) text += String(chunk);
  return text;
}
