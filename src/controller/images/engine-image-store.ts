import type { Clock } from '../../base/clock.ts';
import { mapLimit } from '../../base/concurrency.ts';
import { type Engine, segment } from '../../docker/engine.ts';
import type { ImageArchive } from '../../docker/image-archive.ts';
import { exportImage, inspectImage, listImages, MAX_PARALLEL_SHIPMENTS, shipImage } from '../../docker/ship-image.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type ImageCopy, isShippedImage, SHIPPED_IMAGE_HOST } from '../../model/shipped-images.ts';
import type { Provider } from '../../providers/provider.ts';
import { nodeEngineOf } from '../node-engine.ts';
import type { ImageStore } from './image-store.ts';

/** @param scratch the directory for an image on its way between two nodes */
export function engineImageStore(
  cluster: ClusterName,
  provider: Pick<Provider, 'reach'>,
  clock: Clock,
  scratch: string,
): ImageStore {
  function onEngine<T>(machine: MachineId, use: (engine: Engine) => Promise<T>): Promise<T> {
    const engine = nodeEngineOf(cluster, machine, provider, clock);
    return use(engine).finally(engine.close);
  }
  /** An image whose time is unknown counts as new. */
  const receivedAtOf = async (engine: Engine, image: string, signal: AbortSignal): Promise<number> => {
    const at = Date.parse((await inspectImage(engine, image, signal))?.Metadata?.LastTagTime ?? '');
    return at > 0 ? at : clock.now();
  };

  async function exportFromAny({ image, from }: ImageCopy, signal: AbortSignal): Promise<ImageArchive> {
    let problem = 'no node has it';
    for (const machine of from)
      try {
        return await onEngine(machine, (engine) => exportImage(engine, image, scratch, { clock, signal }));
      } catch (error) {
        problem = `cannot read it from ${machine}: ${(error as Error).message}`;
      }
    throw new Error(problem);
  }

  return {
    list: (machine, known, signal) =>
      onEngine(machine, async (engine) => {
        const images: Record<string, number> = {};
        for (const image of (await listImages(engine, SHIPPED_IMAGE_HOST, signal)).filter(isShippedImage))
          images[image] = known[image] ?? (await receivedAtOf(engine, image, signal));
        return images;
      }),
    async copy(copy, onResult, signal) {
      const archive = await exportFromAny(copy, signal);
      const shipment = { name: copy.image, archive: async () => archive };
      await mapLimit(copy.to, MAX_PARALLEL_SHIPMENTS, (machine) =>
        onEngine(machine, (engine) => shipImage(engine, shipment, { clock, signal })).then(
          () => onResult(machine, null),
          (error: Error) => onResult(machine, error.message),
        ),
      );
      await archive.close();
    },
    remove: (machine, image, receivedAt, signal) =>
      onEngine(machine, async (engine) => {
        if ((await receivedAtOf(engine, image, signal)) > receivedAt) return;
        await engine.call({ method: 'DELETE', path: `/images/${segment(image)}` }, signal);
      }),
  };
}
