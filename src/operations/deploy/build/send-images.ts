import { mapLimit } from '../../../base/concurrency.ts';
import { CliError } from '../../../base/exit.ts';
import type { ImageArchive } from '../../../docker/image-archive.ts';
import { MAX_PARALLEL_SHIPMENTS, shipImage } from '../../../docker/ship-image.ts';
import { formatByteSize } from '../../../model/bytes.ts';
import { SKEP } from '../../../model/commands.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { describeProblem } from '../../../model/problem.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { nameList } from '../../../report/words.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import type { BuiltImage } from './build-images.ts';
import { saveImage } from './buildx.ts';

const PROGRESS_INTERVAL_MS = 3_000;

/** Sends each node the layers that it lacks. Throws if a node that accepts tasks cannot receive its image. */
export async function sendImages(
  images: readonly BuiltImage[],
  { request, paths, current }: DeployDraft,
  context: DeployContext,
): Promise<void> {
  const shipped = images.filter(({ nodes }) => nodes.length > 0);
  if (shipped.length === 0) return;
  const cluster = request.cluster as ClusterName;
  const { clock, signal } = context;
  if (isSimulated(current.spec.provider)) {
    const { provider } = await context.provider();
    for (const image of shipped)
      await toEachNode(image, cluster, context, async (machine) => {
        const result = await provider.images?.set(cluster, machine, image.name, true, signal);
        if (result?.ok === false) throw new Error(describeProblem(result.problem));
      });
    return;
  }
  const { provider } = await context.nodes();
  for (const image of shipped) {
    let saved: Promise<ImageArchive> | undefined;
    const archive = () => (saved ??= archiveOf(image, paths.state, context));
    const send = async (machine: MachineId): Promise<void> => {
      const subject = `the image of ${nameList(image.services)} to ${machine}`;
      let reportedAt = clock.monotonic();
      function onProgress(sent: number, total: number): void {
        if (clock.monotonic() - reportedAt < PROGRESS_INTERVAL_MS) return;
        reportedAt = clock.monotonic();
        context.warn(`Sending ${subject}: ${formatByteSize(sent)} of ${formatByteSize(total)}`);
      }
      const engine = engineOf(provider, cluster, machine, clock);
      const bytes = await shipImage(engine, { ...image, archive, onProgress }, context).finally(engine.close);
      if (bytes > 0) context.print(`Sent ${subject} (${formatByteSize(bytes)}).`);
    };
    try {
      await toEachNode(image, cluster, context, send);
    } finally {
      await (await saved?.catch(() => undefined))?.close();
    }
  }
}

async function archiveOf({ name, id }: BuiltImage, scratch: string, context: DeployContext): Promise<ImageArchive> {
  const archive = await saveImage(id, scratch, context);
  if (archive.configDigest.startsWith(`sha256:${name.slice(name.lastIndexOf(':') + 1)}`)) return archive;
  await archive.close();
  throw new CliError('Another build has replaced the image. Run the command again. Nothing was written.');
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
    throw new CliError('No node has received the image. Nothing was written: try again.');
  if (required)
    throw new CliError(
      `Nothing was written. Repair ${required.machine}, or deploy without it after: ${SKEP.docker(cluster, `node update --availability drain ${required.machine}`)}`,
    );
}
