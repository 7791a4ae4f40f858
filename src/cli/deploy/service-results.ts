import { composeKeyOf } from '../../model/compose-key.ts';
import { describeImage } from '../../model/image-names.ts';
import { restingReplicasOf } from '../../model/service/recycling.ts';
import { failedServicesOf } from '../../model/status/failed-release.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { observedServices } from '../../operations/deploy/observed-stack.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';
import { imageLabelsIn } from './describe-release.ts';

/** What each changed or failing service of a stack runs when `skep deploy` ends. Pure. */

export interface ServiceResult {
  /** Its name in Docker. */
  readonly name: string;
  /** Its name in the Compose file. */
  readonly key: string;
  /** Omitted if the swarm does not have the service. */
  readonly live?: ServiceStatus | undefined;
  readonly isDeclared: boolean;
  /** The images of its running tasks. A built image is named by its commit. */
  readonly images: readonly string[];
  /** Omitted if the service does not change, or if its tasks may have either version. */
  readonly version?: 'new' | 'previous' | undefined;
  /** This run's version of the service has failed. */
  readonly hasFailed: boolean;
}

export function serviceResultsOf(
  plan: DeployPlan,
  preview: StackPreview | null,
  file: StatusFile | null,
): readonly ServiceResult[] {
  const { services, stacks = [], deployments = [], staleSince, imageLabels } = file?.status ?? {};
  if (!services || staleSince) return [];
  const { desired } = plan.rendered;
  // With another hash, the failures belong to other files.
  const stack = stacks.find(({ name, hash }) => name === plan.stack.name && hash === desired.hash);
  const failed = stack ? failedServicesOf(stack, deployments) : [];
  const before = versionsIn(plan.status);
  const after = versionsIn(file);
  const planned = (preview?.changes ?? []).map(({ service }) => `${plan.stack.name}_${service}`);
  const labels = { ...imageLabelsIn(plan), ...imageLabels };
  const names = new Set([...desired.services.map(({ name }) => name), ...planned]);
  return [...names].flatMap((name): ServiceResult | [] => {
    const row = services.find((service) => service.name === name);
    // A worker that is between two of its runs is not down.
    const view = observedServices(file)?.find((service) => service.name === name);
    const live = row && { ...row, running: row.running + (view ? restingReplicasOf(view) : 0) };
    const hash = desired.services.find((service) => service.name === name)?.hash;
    const hasFailed = stack?.state !== 'Healthy' && failed.includes(name);
    const isChanged = planned.includes(name) || before.get(name) !== hash;
    if (!isChanged && !hasFailed && !isFailing(live)) return [];
    const isSettled = live?.update !== 'updating' && live?.update !== 'paused' && !live?.runningImages;
    const isKnown = stack && (isChanged || hasFailed) && isSettled && after.has(name);
    return {
      name,
      key: composeKeyOf(name, plan.stack.name),
      live,
      isDeclared: hash !== undefined,
      images: (live?.runningImages ?? (live?.image ? [live.image] : [])).map((image) => describeImage(image, labels)),
      ...(isKnown && { version: after.get(name) === hash ? 'new' : 'previous' }),
      hasFailed,
    };
  });
}

/** Service → the hash of the files from which skep last deployed it. */
const versionsIn = (file: StatusFile | null) =>
  new Map((observedServices(file) ?? []).map(({ name, labels }) => [name, labels[LABEL.deployed]]));

/** Whether a service that should keep running lacks tasks, or keeps losing them. */
const isFailing = (live: ServiceStatus | undefined): boolean =>
  live !== undefined && !live.job && (live.running < (live.declared ?? 0) || live.cause !== undefined);

/** One line for each service. Those that need attention come last, next to the advice. */
export function describeServiceResults(results: readonly ServiceResult[]): readonly string[] {
  const width = Math.max(0, ...results.map(({ key }) => key.length));
  const rankOf = ({ live, hasFailed }: ServiceResult): number => (isFailing(live) ? 2 : Number(hasFailed));
  return results
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .map((result) => `  ${result.key.padEnd(width)}  ${describeState(result)}`);
}

function describeState({ live, isDeclared, images, version, hasFailed }: ServiceResult): string {
  if (!live) return isDeclared ? (hasFailed ? 'failed, and was removed' : 'not created') : 'removed';
  const image = images.join(' and ') || 'an unknown image';
  if (!isDeclared) return `not removed yet, with ${image}`;
  const subject = version ? `the ${version} version (${image})` : image;
  const cause = live.cause ? `: ${live.cause.message}` : '';
  if (live.job) {
    if (hasFailed) return `failed with ${subject}${cause}`;
    if (version === 'previous') return `not run, and still has ${subject}`;
    return `${live.isCompleted ? 'completed' : live.running > 0 ? 'running' : 'waiting for its next run'} with ${subject}`;
  }
  if (live.declared === 0) return `stopped, with ${subject}`;
  if (live.running === 0 && live.update === 'updating' && !hasFailed && !live.cause)
    return `is being updated to ${subject}, and has no running task yet`;
  if (live.running === 0) return `down, with ${subject}${cause}`;
  const tasks = live.running < (live.declared ?? 0) ? ` on ${live.running} of ${live.declared} tasks` : '';
  if (hasFailed && version === 'previous') return `runs ${subject}${tasks}, because the new one failed${cause}`;
  const update = live.update === 'paused' ? 'has stopped' : live.update === 'updating' && 'is not finished';
  const problem = update ? `, and its update ${update}` : hasFailed || live.cause ? ', but is failing' : '';
  return `runs ${subject}${tasks}${problem}${cause}`;
}
