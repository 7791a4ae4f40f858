import type { TimedCaller } from '../../../base/caller.ts';
import { mapLimit } from '../../../base/concurrency.ts';
import { badInput, CliError } from '../../../base/exit.ts';
import { SKEP } from '../../../model/commands.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { shippedArchOf } from '../../../model/shipped-images.ts';
import type { NodeStatus } from '../../../model/status/node-status.ts';
import type { OpenCluster } from '../../containers/open-cluster.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployDraft } from '../deploy-plan.ts';

/** The nodes to which `skep deploy` sends images, and the architecture for which it builds. */

export interface TargetNode {
  readonly machine: MachineId;
  /** In registry notation, e.g. `amd64`. */
  readonly arch: string;
  /** True: it accepts tasks, so a deployment would wait for its image. */
  readonly isRequired: boolean;
}

const MAX_PARALLEL_QUERIES = 16;
const isActive = ({ state, aside }: NodeStatus): boolean => (state === 'ready' || state === 'leader') && !aside;

/** Includes drained nodes, which retain an image while the others are replaced. Throws if there is none. */
export function candidateNodes({ request, status }: Pick<DeployDraft, 'request' | 'status'>): readonly NodeStatus[] {
  const nodes = (status?.status.nodes ?? []).filter(({ state }) => /^(ready|leader|drained|paused)$/.test(state));
  if (nodes.length > 0) return nodes;
  throw new CliError(
    `${request.cluster} has no running node, so there is no platform to build for. Run ${SKEP.waitUntilReady(request.cluster)} first. Nothing was written.`,
  );
}

/** Asks each node for its architecture. The controller supplies those that do not respond. */
export async function queryNodes(
  nodes: readonly NodeStatus[],
  { provider, file: { metadata } }: OpenCluster,
  { clock, signal }: TimedCaller,
): Promise<{ readonly targets: readonly TargetNode[]; readonly unreachable: readonly string[] }> {
  const unreachable: string[] = [];
  const answers = await mapLimit(nodes, MAX_PARALLEL_QUERIES, async (node): Promise<readonly TargetNode[]> => {
    const machine = node.name as MachineId;
    const engine = engineOf(provider, metadata.name as ClusterName, machine, clock);
    try {
      const { Arch: arch } = await engine.call<{ Arch: string }>({ method: 'GET', path: '/version' }, signal);
      return [{ machine, arch, isRequired: isActive(node) }];
    } catch (error) {
      signal.throwIfAborted();
      unreachable.push(`${machine} is unreachable: ${(error as Error).message}`);
      return [];
    } finally {
      engine.close();
    }
  });
  if (unreachable.length < nodes.length) return { targets: answers.flat(), unreachable };
  throw new CliError(
    [
      ...unreachable,
      `No node can receive an image. Nothing was written. To find the cause: ${SKEP.explain(metadata.name)}`,
    ].join('\n'),
  );
}

const ALIASES: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' };

/** The service's `platform`, the architecture of its last build, or the only one of the nodes that run tasks. */
export function archFor(key: string, nodes: readonly TargetNode[], { loaded, project }: DeployDraft): string {
  const all = [...new Set(nodes.map(({ arch }) => arch))];
  const active = [...new Set(nodes.flatMap(({ arch, isRequired }) => (isRequired ? arch : [])))];
  const refuse = (field: string, problem: string) =>
    badInput(`${loaded.locate(['services', key, field])}: service ${key}: ${problem}. Nothing was written.`);
  const advice = `in compose.skep.yaml, set its platform to ${all.map((arch) => `linux/${arch}`).join(' or ')}`;
  const written = loaded.services.get(key)?.value.platform?.replace(/^linux\/|\/.*/g, '');
  const declared = written && (ALIASES[written] ?? written);
  if (declared && !all.includes(declared)) throw refuse('platform', `no node is ${declared}: ${advice}`);
  const last = shippedArchOf(project.existing?.built?.[key]);
  const candidates = active.length > 0 ? active : all;
  const [arch, other] = declared ? [declared] : last && candidates.includes(last) ? [last] : candidates;
  if (arch === undefined || other !== undefined) throw refuse('build', `the nodes differ in architecture: ${advice}`);
  return arch;
}
