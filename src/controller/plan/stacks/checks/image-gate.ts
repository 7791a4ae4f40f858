import { SKEP } from '../../../../model/commands.ts';
import { commandStep, diagnosed, type NextStep, remediedBy } from '../../../../model/diagnosis.ts';
import { isShippedImage, type LostImageNotice } from '../../../../model/shipped-images.ts';
import type { ObservedStack, StackState } from '../../../../model/stack.ts';
import type { RollbackTarget } from '../../../../model/status/rollback-status.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import { confirmation } from '../../confirmation.ts';
import { holdersOf, imagesOn, isListingImages, lastingProblemOf } from '../../image-supply.ts';
import { isLive, type LiveSituation, type Situation, SLOW_RECHECK_MS } from '../../situation.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { eligibleNodesOf, eligibleUnmanagedOf } from './eligible-nodes.ts';

/**
 * A shipped image is one that `skep deploy` has built and sent straight to the nodes. No registry has it, so no service
 * is submitted until every node that may run it has its image. An image is lost if no reachable node has it.
 */

/** Those of the named services whose image `skep deploy` has built and shipped, each with that image. */
const builtServicesOf = ({ desired }: StackSituation, names: readonly string[]) =>
  desired.services.flatMap((service) =>
    names.includes(service.name) && isShippedImage(service.image) ? { service, image: service.image } : [],
  );

const lostImageCause = (services: readonly string[]): string =>
  `no reachable node has the built image of ${services.join(', ')}`;

/**
 * Whether the nodes' image listings are complete enough to call an image lost. False while a node may yet turn out to
 * have an image, or none has responded.
 */
const areImagesKnown = (situation: Situation): boolean =>
  Object.values(situation.images?.nodes ?? {}).some(({ problem }) => problem === undefined) &&
  !isListingImages(situation);

/** Whether no reachable node has this shipped image. False for an image from a registry, or while that is unknown. */
const isImageLost = (image: string | undefined, situation: Situation): boolean =>
  isShippedImage(image) && areImagesKnown(situation) && holdersOf(image, situation).length === 0;

/**
 * The message that names those of these services whose shipped image is lost, which no amount of waiting fixes.
 * Undefined if none is lost, or if that is not known yet.
 */
export function lostImagesOf(stack: StackSituation, names: readonly string[]): string | undefined {
  const lost = builtServicesOf(stack, names).filter(({ image }) => isImageLost(image, stack.situation));
  return lost.length > 0 ? lostImageCause(lost.map(({ service }) => service.name)) : undefined;
}

const rebuildAdvice = (stack: string, situation: Situation): NextStep =>
  commandStep(
    'to return to that version, check out its source code and run ',
    SKEP.deploy(situation.desired.cluster, stack),
  );

const resendAdvice = (stack: string, situation: Situation): NextStep =>
  commandStep(
    'to build and send it, run ',
    SKEP.deploy(situation.desired.cluster, stack),
    " in the project's directory",
  );

/**
 * Marks each rollback step that needs a lost image as refused, so that the status offers no rollback that cannot start.
 */
export function withLostImages(
  stack: string,
  targets: readonly RollbackTarget[],
  situation: Situation,
): RollbackTarget[] {
  return targets.map((target) => ({
    ...target,
    steps: target.steps.map((step) =>
      step.refusal === undefined && isImageLost(step.to, situation)
        ? { ...step, refusal: `${lostImageCause([step.service])}; ${rebuildAdvice(stack, situation).text}` }
        : step,
    ),
  }));
}

/**
 * Delays or holds the deployment until every eligible node has the shipped images of these services. Null if they may
 * be submitted. An operator can override this, unless no node has the image.
 */
export function imageGate(stack: StackSituation, names: readonly string[]): StackPlan | null {
  const { observed, desired, situation } = stack;
  if (!situation.images) return null; // a forecast assumes that the nodes have them
  const lost = lostImagesOf(stack, names);
  if (lost !== undefined)
    return { state: 'Held', ...diagnosed(lost, resendAdvice(observed.name, situation)), recheckMs: STACK_RECHECK_MS };
  const lacking = builtServicesOf(stack, names).flatMap(({ service, image }) =>
    eligibleNodesOf(service, stack).flatMap(({ machine, hostname }) => {
      const listing = imagesOn(situation, machine);
      // An unreachable node that had the image must not block a rollback.
      if (listing && (listing.isCurrent || listing.problem) && image in listing.images) return [];
      return { service: service.name, hostname, problem: listing && lastingProblemOf(listing, situation) };
    }),
  );
  const { change, isConfirmed } = confirmation(situation, `deploy ${observed.name} ${desired.hash} unchecked`);
  if (isConfirmed) return null;
  const override = (before: string) =>
    commandStep(before, SKEP.confirm(situation.desired.cluster, change), ' to deploy anyway');
  const [unmanaged] = builtServicesOf(stack, names).flatMap(({ service }) =>
    eligibleUnmanagedOf(service, stack).map((hostname) => ({ service: service.name, hostname })),
  );
  if (unmanaged) {
    const drain = SKEP.docker(situation.desired.cluster, `node update --availability drain ${unmanaged.hostname}`);
    const cause = `${unmanaged.hostname} may get tasks of ${unmanaged.service}, but cannot get its built image, because skep does not manage that node`;
    const nextSteps = [commandStep('exclude it with a placement constraint, or run ', drain), override('or run ')];
    return { state: 'Held', cause, nextSteps, change, recheckMs: STACK_RECHECK_MS };
  }
  if (lacking.length === 0) return null;
  const stuck = lacking.find(({ problem }) => problem !== undefined);
  if (!stuck) {
    const hostnames = [...new Set(lacking.map(({ hostname }) => hostname))].join(', ');
    return { state: 'Deploying', cause: `waiting for the built images on ${hostnames}`, recheckMs: SLOW_RECHECK_MS };
  }
  const cause = `cannot bring the built image of ${stuck.service} to ${stuck.hostname}: ${stuck.problem}`;
  const nextSteps = [override('repair or drain that node, or run ')];
  return { state: 'Held', cause, nextSteps, change, recheckMs: STACK_RECHECK_MS };
}

/** The stack's live services that use a shipped image, sorted by name. */
const runningBuiltOf = (stack: string, { swarm }: LiveSituation) =>
  servicesOf(stack, swarm)
    .flatMap(({ name: service, image }) => (isShippedImage(image) ? { service, image } : []))
    .sort((a, b) => a.service.localeCompare(b.service));

/**
 * Reports the services of the running stack, and of its newest rollback target, whose image no node has. Omits
 * `lostImages` while that is unknown, and returns an empty list if nothing is lost.
 */
export function lostImageNoticesOf(
  { name }: ObservedStack,
  { rollbackTargets: [target] = [] }: Pick<StackPlan, 'rollbackTargets'>,
  situation: Situation,
): Pick<StackState, 'lostImages'> {
  if (!isLive(situation) || (situation.images && !areImagesKnown(situation))) return {};
  const lostRunning = runningBuiltOf(name, situation).filter(({ image }) => isImageLost(image, situation));
  const lostInTarget = (target?.steps ?? []).filter(({ to }) => isImageLost(to, situation));
  const causeOf = (lost: readonly { readonly service: string }[]) => lostImageCause(lost.map(({ service }) => service));
  const lostImages: LostImageNotice[] = [];
  if (lostRunning.length > 0)
    lostImages.push({
      kind: 'BuiltImageLost',
      what: `${causeOf(lostRunning)}, so no new task can start`,
      ...remediedBy(resendAdvice(name, situation)),
    });
  if (lostInTarget.length > 0)
    lostImages.push({
      kind: 'RollbackImageLost',
      what: `stack ${name} cannot be rolled back, because ${causeOf(lostInTarget)} in the last healthy deployment`,
      ...remediedBy(
        rebuildAdvice(name, situation),
        'after the next release, the running version is the rollback target',
      ),
    });
  return { lostImages };
}

/**
 * Notices about shipped images that could keep a running stack from starting its tasks again: copies to a node that
 * keep failing, and the fact that backups do not include these images.
 */
export function imageNoticesOf({ name }: ObservedStack, situation: Situation): readonly string[] {
  if (!isLive(situation) || !situation.images) return [];
  const built = runningBuiltOf(name, situation);
  if (built.length === 0) return [];
  const failures = Object.entries(situation.images.nodes).flatMap(([machine, listing]) => {
    const problem = listing.failure && lastingProblemOf(listing, situation);
    return problem && built.some(({ image }) => !(image in listing.images))
      ? `cannot copy the built images to ${machine}, where their tasks cannot start: ${problem}`
      : [];
  });
  // The text is the same for all stacks, so that the status prints it once.
  const unsaved = `backups do not include built images: losing every node loses them, and only ${SKEP.deploy(situation.desired.cluster)} with the source code brings them back; --push stores them in a registry`;
  return [...failures, ...(situation.desired.spec.spec.backups ? [unsaved] : [])];
}
