import { describeReleases, STAYS_DOWN } from '../../compose/update-gaps.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';

/**
 * The last section of the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
 * repeats only the lines about a release that would stay down. Pure.
 */
export function describeGaps({ stack, project, rendered, previous }: DeployPlan): readonly string[] {
  const known = previous && project.existing ? describeReleases(project.existing, previous.file) : [];
  const lines = describeReleases(stack, rendered.file, previous?.file).filter(
    (line) => !known.includes(line) || line.includes(STAYS_DOWN),
  );
  return lines.length === 0 ? [] : ['Releases:', ...lines.map((line) => `  ${line}`), ''];
}
