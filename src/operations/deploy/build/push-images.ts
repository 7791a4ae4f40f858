import { isSimulated } from '../../../model/provider-traits.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployPlan } from '../deploy-plan.ts';
import { withBuilt } from '../plan-deployment.ts';
import { assertWritable } from '../write-deployment.ts';
import type { BuiltImage } from './build-images.ts';
import { pushImage } from './buildx.ts';

/** Returns the plan with the images' digests. A push moves a tag that others may follow, so it is the last step before the write. */
export async function pushImages(
  images: readonly BuiltImage[],
  plan: DeployPlan,
  context: DeployContext,
): Promise<DeployPlan> {
  let result = plan;
  for (const { id, services, pushTo } of images) {
    if (pushTo === undefined) continue;
    await assertWritable(plan, context);
    const isReal = !isSimulated(plan.spec.spec.provider);
    const name = `${pushTo}@${isReal ? await pushImage(id, pushTo, context) : id}`;
    if (isReal) context.print(`Pushed ${name}.`);
    result = withBuilt(result, Object.fromEntries(services.map((key) => [key, name])));
  }
  return result;
}
