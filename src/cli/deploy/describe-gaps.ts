import { describeReleases } from '../../compose/update-gaps.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';

/**
 * The last section of the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
 * repeats only the lines of the services that it changes. Pure.
 */
export function describeGaps(
  { stack, project, rendered, previous }: DeployPlan,
  preview: StackPreview | null,
): readonly string[] {
  const known = previous && project.existing ? describeReleases(project.existing, previous.file) : [];
  const changed = Object.keys(rendered.file.services).filter(
    (key) =>
      preview?.changes.some(({ service, action }) => service === key && action === 'restart') ||
      !isSameJson(rendered.file.services[key] ?? null, previous?.file.services[key] ?? null),
  );
  const lines = describeReleases(stack, rendered.file, previous?.file).filter(
    (line) => !known.includes(line) || changed.some((key) => line.startsWith(`${key}: `)),
  );
  return lines.length === 0 ? [] : ['Releases:', ...lines.map((line) => `  ${line}`), ''];
}
