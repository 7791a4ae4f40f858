import { describeReleases } from '../../compose/update-gaps.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';

/**
 * For the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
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
  return describeReleases(stack, rendered.file, previous?.file)
    .filter((line) => !known.some((other) => isSameJson(other, line)) || changed.includes(line.key))
    .map(({ key, text }) => `${key}: ${text}`);
}
