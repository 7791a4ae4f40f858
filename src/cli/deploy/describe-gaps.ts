import { groupedBy } from '../../base/grouped-by.ts';
import type { LiveStack } from '../../compose/failed-releases.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import { isJob } from '../../compose/translate/update-order.ts';
import { describeReleases, describeUnrestarted } from '../../compose/update-gaps.ts';
import { isDeclaredStopped } from '../../controller/plan/stacks/health/stopped-services.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { isSameJson } from '../../model/same-json.ts';
import { crashLoopsOf } from '../../model/status/health.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';

/**
 * For the plan: whether the releases of each service have a gap, and what happens if one fails. A later run
 * repeats only the lines of the services that it changes, and on a terminal only their warnings. Pure.
 */
export function describeGaps(
  { spec, status, stack, project, rendered, previous }: DeployPlan,
  preview: StackPreview | null,
  isTerminal: boolean,
): readonly string[] {
  const { lateFailure, rollback } = status?.status.stacks?.find(({ name }) => name === stack.name) ?? {};
  const live = {
    ...idleServicesOf(stack.name, previous?.file, status?.status.services),
    crashing: (status ? crashLoopsOf(status.status) : []).flatMap((service) =>
      service.stack === stack.name && !service.isHanging ? composeKeyOf(service.name, stack.name) : [],
    ),
    withOlderSettings: Object.keys(rendered.file.services).filter(
      (key) =>
        rollback &&
        (rollback.cancelSteps?.some(
          ({ service, changes }) => service === `${stack.name}_${key}` && changes?.length !== 0,
        ) ??
          true),
    ),
  };
  const describe: typeof describeReleases = (entry, file, before) => [
    ...describeReleases(entry, file, before, live),
    ...(traitsOf(spec).isObservedThroughAgents ? describeUnrestarted(entry, file) : []),
  ];
  const known = previous && project.existing ? describe(project.existing, previous.file) : [];
  const changed = Object.keys(rendered.file.services).filter(
    (key) =>
      preview?.changes.some(({ service, action }) => service === key && action === 'restart') ||
      !isSameJson(rendered.file.services[key] ?? null, previous?.file.services[key] ?? null),
  );
  const failed = lateFailure ? [`The previous release failed: ${lateFailure}`] : [];
  // These files only undo what has already been undone, so they start no task that could fail.
  if (rollback && preview?.changes.length === 0) return failed;
  // A stopped service starts no task that could fail.
  const stopped = rendered.desired.services.filter(isDeclaredStopped).map(({ name }) => composeKeyOf(name, stack.name));
  const news = describe(stack, rendered.file, previous?.file).filter(
    (line) =>
      !stopped.includes(line.key) &&
      (!known.some((other) => isSameJson(other, line)) ||
        (changed.includes(line.key) && (line.isWarning || !isTerminal))),
  );
  return [
    ...failed,
    ...[...groupedBy(news, ({ text }) => text)].map(
      ([text, all]) => `${all.map(({ key }) => key).join(', ')}: ${text}`,
    ),
  ];
}

/** The services of the deployed file that have no running task. The status omits finished replicas. */
function idleServicesOf(
  stack: string,
  deployed: StackFile | undefined,
  reported: readonly ServiceStatus[] = [],
): Pick<LiveStack, 'finished' | 'down'> {
  const idle = Object.entries(deployed?.services ?? {}).flatMap(([key, service]) => {
    const row = reported.find(({ name }) => name === `${stack}_${key}`);
    return row?.running === 0 && service.deploy?.replicas !== 0 && !isJob(service) ? { ...row, key } : [];
  });
  return {
    finished: idle.flatMap(({ key, declared }) => (declared === 0 ? key : [])),
    down: [
      ...idle.flatMap(({ key, cause }) => (cause ? key : [])),
      ...Object.entries(deployed?.services ?? {}).flatMap(([key, { deploy }]) => (deploy?.replicas === 0 ? key : [])),
    ],
  };
}
