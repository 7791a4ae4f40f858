import { describeReleases } from '../../compose/update-gaps.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';

/** The last section of the plan: for each service, whether its releases have a gap. Pure. */
export function describeGaps({ stack, rendered }: DeployPlan): readonly string[] {
  const lines = describeReleases(stack, rendered.file);
  return lines.length === 0 ? [] : ['Releases:', ...lines.map((line) => `  ${line}`), ''];
}
