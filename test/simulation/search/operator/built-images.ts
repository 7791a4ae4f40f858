import type { ClusterName } from '../../../../src/model/ids.ts';
import { shippedImagesIn } from '../../../../src/model/image-names.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import type { Answer } from './screen.ts';

/**
 * Stands in for `skep deploy`, because a simulation has no builder: sends the built images to the managers, from which
 * the controller copies them.
 * @param images by default, those of the current files
 */
export async function shipImages(
  { sim, documents }: Pick<ScenarioContext, 'sim' | 'documents'>,
  cluster: ClusterName,
  images = shippedImagesIn(documents.text(`${cluster}.yaml`) ?? ''),
): Promise<Answer> {
  await sim.worlds.change(cluster, null, new AbortController().signal, ({ world, now }) => {
    const received = Object.fromEntries(images.map((image) => [image, now]));
    for (const machine of world?.machines ?? [])
      if (machine.pool === 'managers') machine.shippedImages = { ...machine.shippedImages, ...received };
  });
  return { code: 0, text: `the managers receive ${images.length} built images` };
}
