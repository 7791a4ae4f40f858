import { CliError } from '../../../base/exit.ts';
import { lastLine } from '../../../base/tail.ts';
import { ignoreStatus } from '../../../docker/containers.ts';
import { segment } from '../../../docker/engine.ts';
import { ON_SERVER, SKEP } from '../../../model/commands.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { networksOf, type StackNetworks } from './network-names.ts';

/** Finds the external networks that Docker would refuse, because they are missing or belong to one node. */
export async function checkExternalNetworks(
  stack: StackNetworks,
  declarerOf: (network: string) => string | undefined,
  { request, project, current, loaded }: DeployDraft,
  context: DeployContext,
) {
  const missing: string[] = [];
  const external = networksOf(stack).filter(({ isExternal }) => isExternal);
  const checks = external.map(async ({ key, name }) => {
    const subject = `${loaded.locate(['networks', key])}: the external network ${name}`;
    const create = SKEP.docker(request.cluster, `network create --driver overlay --attachable ${name}`);
    const unknown = `${subject} must be an overlay network. If the swarm lacks it, run: ${create}`;
    if (isSimulated(current.spec.provider)) return project.existing ? [] : unknown;
    try {
      const { manager, network } = await readNetwork(name, context);
      if (network?.Scope === 'swarm') return [];
      if (network)
        return `${subject} is a ${network.Driver} network of ${manager}, which a stack cannot join. Stop the containers that use it, and run on ${manager}: ${ON_SERVER.removeNetwork(name)}. Then create an overlay network: ${create}`;
    } catch (error) {
      context.signal.throwIfAborted();
      return `${unknown} (skep could not check: ${lastLine((error as Error).message)})`;
    }
    // Creating a stack's own network would make the deployment of that stack fail. Stack files are known only by their names.
    const stackFile = current.spec.stacks?.find((one) => one.format !== 'Compose' && name.startsWith(`${one.name}_`));
    const owner = declarerOf(name) ?? stackFile?.name ?? /^(.+)_default$/.exec(name)?.[1];
    if (owner !== undefined)
      return `${subject} does not exist, so the stack cannot start. Deploy the stack ${owner} first. If no stack declares that network, run: ${create}`;
    missing.push(name);
    return [];
  });
  const warnings = (await Promise.all(checks)).flat();
  return { warnings, missing: [...new Set(missing)].sort() };
}

/** Call once the plan is confirmed. The networks have no stack's label, so nothing removes them with a stack. */
export async function createExternalNetworks({ inspection }: DeployDraft, context: DeployContext): Promise<void> {
  for (const name of inspection?.missingNetworks ?? []) {
    const body = { Name: name, Driver: 'overlay', Attachable: true, CheckDuplicate: true };
    try {
      const { engine } = await openManager(context);
      await engine
        .call({ method: 'POST', path: '/networks/create', body }, context.signal)
        .catch(ignoreStatus(409))
        .finally(engine.close);
    } catch (error) {
      context.signal.throwIfAborted();
      throw new CliError(
        `Cannot create the network ${name}: ${lastLine((error as Error).message)}. Nothing was written.`,
      );
    }
  }
}

/** Only a manager knows the overlay networks that no task uses yet. */
async function readNetwork(name: string, context: DeployContext) {
  const { manager, engine } = await openManager(context);
  const network = await engine
    .call<{ readonly Scope: string; readonly Driver: string }>(
      { method: 'GET', path: `/networks/${segment(name)}` },
      context.signal,
    )
    .catch(ignoreStatus(404))
    .finally(engine.close);
  return { manager, network };
}

async function openManager(context: DeployContext) {
  const { provider, file } = await context.nodes();
  const manager = file.status.nodes.find(
    ({ role, state }) => role === 'manager' && ['leader', 'ready'].includes(state),
  );
  if (!manager) throw new Error('no manager is ready');
  const engine = engineOf(provider, file.metadata.name as ClusterName, manager.name as MachineId, context.clock);
  return { manager: manager.name, engine };
}
