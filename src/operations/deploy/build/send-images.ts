import { mapLimit } from '../../../base/concurrency.ts';
import { CliError } from '../../../base/exit.ts';
import type { ImageArchive } from '../../../docker/image-archive.ts';
import { MAX_PARALLEL_SHIPMENTS, shipImage } from '../../../docker/ship-image.ts';
import { runsOnInstance } from '../../../model/aws-controller.ts';
import { formatByteSize } from '../../../model/bytes.ts';
import { SKEP } from '../../../model/commands.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { describeProblem } from '../../../model/problem.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { nameList } from '../../../report/words.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import type { BuiltImage } from './build-images.ts';
import { withHeartbeat } from './heartbeat.ts';

/** Sends each node the layers that it lacks. Throws if a node that accepts tasks cannot receive its image. */
export async function sendImages(
  images: readonly BuiltImage[],
  { request, current }: DeployDraft,
  context: DeployContext,
): Promise<void> {
  const shipped = images.filter(({ nodes }) => nodes.length > 0);
  if (shipped.length === 0) return;
  const cluster = request.cluster as ClusterName;
  const deliver = runsOnInstance(current) ? toOneNode : toEachNode;
  if (isSimulated(current.spec.provider)) {
    const { provider } = await context.provider();
    for (const image of shipped)
      await toEachNode(image, cluster, context, async (machine) => {
        const result = await provider.images?.set(cluster, machine, image.name, true, context.signal);
        if (result?.ok === false) throw new Error(describeProblem(result.problem));
      });
    return;
  }
  for (const image of shipped) await sendImage(image, cluster, deliver, context).finally(image.archive?.close);
}

async function sendImage(
  image: BuiltImage,
  cluster: ClusterName,
  deliver: typeof toEachNode,
  context: DeployContext,
): Promise<void> {
  const { provider } = await context.nodes();
  const subject = `the image of ${nameList(image.services)}`;
  /** What each transfer that has not ended is doing. */
  const activities = new Map<MachineId, string>();
  async function send(machine: MachineId): Promise<void> {
    const comparing = `Comparing ${subject} with those on ${machine}`;
    async function archive(): Promise<ImageArchive> {
      activities.set(machine, `Exporting ${subject}`);
      return archiveOf(image).finally(() => activities.set(machine, comparing));
    }
    function onProgress(sent: number, total: number): void {
      const sending = `Sending ${subject} to ${machine}: ${formatByteSize(sent)} of ${formatByteSize(total)}`;
      activities.set(machine, sent < total ? sending : `Waiting for ${machine} to unpack ${subject}`);
    }
    activities.set(machine, comparing);
    const engine = engineOf(provider, cluster, machine, context.clock);
    try {
      const shipment = {
        name: image.name,
        id: image.id,
        previous: image.previous,
        archive,
        onProgress,
        isCleanedAfterAbort: true,
      };
      const bytes = await shipImage(engine, shipment, context);
      if (bytes > 0)
        (context.showProgress ?? context.print)(`Sent ${subject} to ${machine} (${formatByteSize(bytes)}).`);
    } finally {
      activities.delete(machine);
      engine.close();
    }
  }
  const describe = () => [...new Set(activities.values())];
  await withHeartbeat(context, describe, () => deliver(image, cluster, context, send));
}

async function archiveOf({ name, archive }: BuiltImage): Promise<ImageArchive> {
  const exported = await archive?.open();
  if (exported?.configDigest.startsWith(`sha256:${splitImage(name).tag}`)) return exported;
  throw new CliError('Another build has replaced the image. Run the command again. Nothing was written.');
}

/** The tunnel to an AWS node is slow, and a controller on its own instance copies the image to the others. */
async function toOneNode(
  { nodes, services }: BuiltImage,
  _cluster: string,
  context: DeployContext,
  send: (machine: MachineId) => Promise<void>,
): Promise<void> {
  for (const { machine } of nodes)
    try {
      return await send(machine);
    } catch (error) {
      context.signal.throwIfAborted();
      if (error instanceof CliError) throw error;
      context.warn(`Cannot send the image of ${nameList(services)} to ${machine}: ${(error as Error).message}`);
    }
  throw new CliError(
    'No node has received the image. Nothing was written: try again, or name an ECR repository in the image of the service, and deploy with --push.',
  );
}

async function toEachNode(
  { nodes, services }: BuiltImage,
  cluster: string,
  context: DeployContext,
  send: (machine: MachineId) => Promise<void>,
): Promise<void> {
  const results = await mapLimit(nodes, MAX_PARALLEL_SHIPMENTS, (node) =>
    send(node.machine).then(
      () => [],
      (error: Error) => [{ ...node, error }],
    ),
  );
  context.signal.throwIfAborted();
  const failures = results.flat();
  const exportFailure = failures.find(({ error }) => error instanceof CliError);
  if (exportFailure) throw exportFailure.error;
  for (const { machine, error } of failures)
    context.warn(`Cannot send the image of ${nameList(services)} to ${machine}: ${error.message}`);
  const required = failures.find(({ isRequired }) => isRequired);
  if (failures.length === nodes.length)
    throw new CliError(
      `No node has received the image. Nothing was written: correct the cause above, and try again. To check the nodes: ${SKEP.explain(cluster)}`,
    );
  if (required)
    throw new CliError(
      `Nothing was written. Repair ${required.machine}, or deploy without it after: ${SKEP.docker(cluster, `node update --availability drain ${required.machine}`)}`,
    );
}
