import { describeReleases, STAYS_DOWN } from '../../compose/update-gaps.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';

/**
 * The last section of the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
 * repeats only the lines about a changed service that would stay down. Pure.
 */
export function describeGaps({ stack, project, rendered, previous }: DeployPlan): readonly string[] {
  const known = previous && project.existing ? describeReleases(project.existing, previous.file) : [];
  const changed = Object.keys(rendered.file.services).filter(
    (key) => !isSameJson(rendered.file.services[key] ?? null, previous?.file.services[key] ?? null),
  );
  const isWarning = (line: string) => line.includes(STAYS_DOWN) && changed.some((key) => line.startsWith(`${key}: `));
  const lines = describeReleases(stack, rendered.file, previous?.file).filter(
    (line) => !known.includes(line) || isWarning(line),
  );
  return lines.length === 0 ? [] : ['Releases:', ...lines.map((line) => `  ${line}`), ''];
}
