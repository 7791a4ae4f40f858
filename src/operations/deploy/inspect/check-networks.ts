import { lastLine } from '../../../base/tail.ts';
import { ignoreStatus } from '../../../docker/containers.ts';
import { segment } from '../../../docker/engine.ts';
import { ON_SERVER, SKEP } from '../../../model/commands.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { translateDraft } from './proposed-stack.ts';

/** A service may join these networks of its node, although they are not the swarm's. */
const PREDEFINED = ['host', 'bridge'];

/** Warns about each external network that Docker would refuse, because it is missing or belongs to one node. */
export async function checkExternalNetworks(draft: DeployDraft, context: DeployContext): Promise<readonly string[]> {
  const { request, project, current, loaded } = draft;
  const external = Object.entries(translateDraft(draft).file.networks ?? {}).flatMap(([key, network]) =>
    network?.external && network.name && !PREDEFINED.includes(network.name) ? { key, name: network.name } : [],
  );
  const warnings = external.map(async ({ key, name }) => {
    const subject = `${loaded.locate(['networks', key])}: the external network ${name}`;
    const create = SKEP.docker(request.cluster, `network create --driver overlay --attachable ${name}`);
    const unknown = `${subject} must be an overlay network. If the swarm lacks it, run: ${create}`;
    if (isSimulated(current.spec.provider)) return project.existing ? [] : unknown;
    try {
      const { manager, network } = await readNetwork(name, context);
      if (!network) return `${subject} does not exist, so the stack cannot start. To create it, run: ${create}`;
      if (network.Scope === 'swarm') return [];
      return `${subject} is a ${network.Driver} network of ${manager}, which a stack cannot join. Stop the containers that use it, and run on ${manager}: ${ON_SERVER.removeNetwork(name)}. Then create an overlay network: ${create}`;
    } catch (error) {
      context.signal.throwIfAborted();
      return `${unknown} (skep could not check: ${lastLine((error as Error).message)})`;
    }
  });
  return (await Promise.all(warnings)).flat();
}

/** Only a manager knows the overlay networks that no task uses yet. */
async function readNetwork(name: string, context: DeployContext) {
  const { provider, file } = await context.nodes();
  const manager = file.status.nodes.find(
    ({ role, state }) => role === 'manager' && ['leader', 'ready'].includes(state),
  );
  if (!manager) throw new Error('no manager is ready');
  const engine = engineOf(provider, file.metadata.name as ClusterName, manager.name as MachineId, context.clock);
  const network = await engine
    .call<{ readonly Scope: string; readonly Driver: string }>(
      { method: 'GET', path: `/networks/${segment(name)}` },
      context.signal,
    )
    .catch(ignoreStatus(404))
    .finally(engine.close);
  return { manager: manager.name, network };
}
