import { groupedBy } from '../../base/grouped-by.ts';
import { describeReleases, describeUnrestarted } from '../../compose/update-gaps.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';

/**
 * For the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
 * repeats only the lines of the services that it changes. Pure.
 */
export function describeGaps(
  { spec, status, stack, project, rendered, previous }: DeployPlan,
  preview: StackPreview | null,
): readonly string[] {
  const describe: typeof describeReleases = (entry, file, before) => [
    ...describeReleases(entry, file, before),
    ...(traitsOf(spec).isObservedThroughAgents ? describeUnrestarted(entry, file) : []),
  ];
  const known = previous && project.existing ? describe(project.existing, previous.file) : [];
  const changed = Object.keys(rendered.file.services).filter(
    (key) =>
      preview?.changes.some(({ service, action }) => service === key && action === 'restart') ||
      !isSameJson(rendered.file.services[key] ?? null, previous?.file.services[key] ?? null),
  );
  const { lateFailure } = status?.status.stacks?.find(({ name }) => name === stack.name) ?? {};
  const failed = lateFailure ? [`The previous release failed: ${lateFailure}`] : [];
  const news = describe(stack, rendered.file, previous?.file).filter(
    (line) => !known.some((other) => isSameJson(other, line)) || changed.includes(line.key),
  );
  return [
    ...failed,
    ...[...groupedBy(news, ({ text }) => text)].map(
      ([text, all]) => `${all.map(({ key }) => key).join(', ')}: ${text}`,
    ),
  ];
}
