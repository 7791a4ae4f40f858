import { isSimulated } from '../../model/provider-traits.ts';
import { pushImage } from '../../operations/deploy/build/buildx.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { withBuilt } from '../../operations/deploy/plan-deployment.ts';
import { assertWritable } from '../../operations/deploy/write-deployment.ts';
import { printable } from '../../report/printable.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import type { BuiltImage } from './build-images.ts';

/** Returns the plan with the images' digests. A push moves a tag that others may follow, so it is the last step before the write. */
export async function pushImages(
  images: readonly BuiltImage[],
  plan: DeployPlan,
  context: CliContext,
): Promise<DeployPlan> {
  let result = plan;
  for (const { id, services, pushTo } of images) {
    if (pushTo === undefined) continue;
    await assertWritable(plan, context);
    const isReal = !isSimulated(plan.spec.spec.provider);
    const name = `${pushTo}@${isReal ? await pushImage(id, pushTo, context) : id}`;
    if (isReal) print(context, printable(`Pushed ${name}.`));
    result = withBuilt(result, Object.fromEntries(services.map((key) => [key, name])));
  }
  return result;
}
