import type { MachineId } from '../../model/ids.ts';
import type { Wait } from '../../model/plan.ts';
import {
  type ImageCopy,
  isShippedImage,
  type NodeImages,
  shippedArchOf,
  shippedPrefixOf,
} from '../../model/shipped-images.ts';
import type { Step } from '../../model/step.ts';
import { isJoining, isLeaving, type Node } from './nodes.ts';
import { registryArch } from './pools/pending-tasks.ts';
import { isLive, type LiveSituation, type PartialPlan, type Situation, SLOW_RECHECK_MS } from './situation.ts';
import { releasesOf } from './stacks/rollback/release-list.ts';
import { targetsOf } from './stacks/rollback/releases.ts';

/**
 * A shipped image is one that `skep deploy` has built and sent straight to the nodes, so no registry has it. This file
 * copies such images to the nodes that lack them, and removes unused ones. A listing is the last known list of one
 * node's shipped images. A release is a healthy deployment that was saved as a rollback target.
 */

/** How long an image waits for its release. A controller that follows git deploys it only once its commit arrives. */
const UNUSED_GRACE_MS = 24 * 3_600_000;
/** A new node takes tasks after this time even without its images, because other services need it too. */
const MAX_ADMISSION_WAIT_MS = 5 * 60_000;
/** The delay before a failed copy is repeated. It doubles with each failure. */
const RETRY_MS = { first: 2_000, max: 5 * 60_000 } as const;
/** Earlier failures of a copy may be transient. */
const LASTING_COPY_FAILURES = 3;
/** A node that has just failed is Down within this time, and then no longer eligible for tasks. */
const LASTING_PROBLEM_MS = 60_000;

const shippedAmong = (images: readonly (string | undefined)[]): readonly string[] => [
  ...new Set(images.filter(isShippedImage)),
];

/** The shipped images that Swarm may start at any time, and those that are about to be deployed. */
const imagesInUse = ({ swarm, stacks }: LiveSituation): readonly string[] =>
  shippedAmong([
    ...swarm.services.flatMap(({ image, runningImages = [] }) => [image, ...runningImages]),
    ...stacks.flatMap(({ desired, rollback }) =>
      [...(desired?.ok ? desired.value.services : []), ...(rollback?.files?.services ?? [])].map(({ image }) => image),
    ),
  ]);

/**
 * The shipped images that every node should have, so that any node can start a task or a rollback: those in use, those
 * of each stack's newest rollback target, and those that a deployment replaces, until it has succeeded and nothing
 * can be withdrawn. A release lists only the images that no longer run.
 */
function imagesToSupply(situation: LiveSituation): readonly string[] {
  const records = Object.values(situation.record.deployments ?? {});
  const targets = records.flatMap((record) => targetsOf(record, record.rollback?.from ?? record.hash).slice(0, 1));
  const changes = records.flatMap(({ deployment }) =>
    Object.values(deployment?.services ?? {}).filter(({ serving }) => serving || deployment?.result !== 'Succeeded'),
  );
  return shippedAmong([
    ...imagesInUse(situation),
    ...targets.flatMap(({ images = {} }) => Object.values(images)),
    ...changes.map(({ image }) => image?.from),
  ]);
}

/**
 * Returns a predicate for whether a node may delete a shipped image that it received at `receivedAt`. Nothing may still
 * need the image, and either its release has been dropped or its grace period has expired.
 */
function removableIn(situation: LiveSituation): (image: string, receivedAt: number) => boolean {
  const { record, desired, now } = situation;
  const stacks = Object.entries(record.deployments ?? {});
  const retained = new Set([
    ...imagesToSupply(situation),
    // The entry has the names even while the stack's files are invalid.
    ...(desired.spec.spec.stacks ?? []).flatMap(({ built = {} }) => Object.values(built)),
    ...situation.stacks.flatMap(({ release }) => Object.keys(release?.images ?? {})),
    ...stacks.flatMap(([, stack]) => releasesOf(stack)).flatMap(({ images = {} }) => Object.values(images)),
  ]);
  // The version that was serving may belong to no release, and have no task left.
  const deployingPrefixes = stacks.flatMap(([name, { deployment: { phase, result } = {} }]) =>
    (phase === 'submit' || phase === 'settle') && result === undefined ? shippedPrefixOf(name) : [],
  );
  return (image, receivedAt) => {
    if (retained.has(image) || deployingPrefixes.some((prefix) => image.startsWith(prefix))) return false;
    // An image that has arrived again since its release waits for a new one.
    const isReleaseGone = receivedAt <= (situation.images?.supersededAt?.[image] ?? Number.NEGATIVE_INFINITY);
    return isReleaseGone || now - receivedAt > UNUSED_GRACE_MS;
  };
}

/** The listing of the shipped images on this machine. Undefined if there is none. */
export const imagesOn = ({ images }: Situation, machine: MachineId): NodeImages | undefined => images?.nodes[machine];

/**
 * Why the node cannot receive images: its listing has failed for a minute, or copies to it have failed three times.
 * Undefined if there is no problem, or it may still be transient.
 */
export function lastingProblemOf({ problem, failure }: NodeImages, { now }: Situation): string | undefined {
  if (problem && now - problem.since >= LASTING_PROBLEM_MS) return problem.text;
  return failure && failure.count >= LASTING_COPY_FAILURES ? failure.problem : undefined;
}

/** The nodes that responded to the last listing, and had the image. */
export const holdersOf = (image: string, situation: Situation): readonly Node[] =>
  situation.nodes.filter(({ machine }) => {
    const listing = imagesOn(situation, machine.id);
    return listing !== undefined && listing.problem === undefined && image in listing.images;
  });

/** Whether skep still awaits an up-to-date listing from a node, which may yet turn out to have an image. */
export const isListingImages = ({ images }: Situation): boolean =>
  Object.values(images?.nodes ?? {}).some(({ isCurrent, problem }) => !isCurrent && problem === undefined);

/**
 * Whether the node should have the image: it is Ready, not leaving, and has the image's architecture. Includes drained
 * managers, which retain an image while a pool is replaced or has no nodes.
 */
const shouldHave = (image: string, node: Node): boolean =>
  node.member?.state === 'ready' &&
  !isLeaving(node) &&
  registryArch(node.member.platform.arch) === shippedArchOf(image);

/** When a failed copy to the node may be repeated, or 0 if none has failed. */
const retryAtOf = ({ failure }: NodeImages): number =>
  failure ? failure.at + Math.min(RETRY_MS.first * 2 ** (failure.count - 1), RETRY_MS.max) : 0;

/**
 * One step that copies shipped images to the nodes that lack them, and removes unused ones. Empty if there is nothing
 * to do, or the previous such step is still running.
 */
export function planImageSupply(situation: Situation): readonly Step[] {
  if (!isLive(situation) || !situation.images || situation.images.isSupplying) return [];
  const { nodes, now } = situation;
  const listed = nodes.flatMap((node) => {
    const listing = imagesOn(situation, node.machine.id);
    return listing?.isCurrent && listing.problem === undefined ? { node, machine: node.machine.id, listing } : [];
  });
  const copies = imagesToSupply(situation).flatMap((image): readonly ImageCopy[] => {
    const from = holdersOf(image, situation).map(({ machine }) => machine.id);
    const to = listed.flatMap(({ node, machine, listing }) =>
      shouldHave(image, node) && !(image in listing.images) && retryAtOf(listing) <= now ? machine : [],
    );
    return from.length > 0 && to.length > 0 ? [{ image, from, to }] : [];
  });
  const isRemovable = removableIn(situation);
  const removals = listed.flatMap(({ machine, listing }) =>
    Object.entries(listing.images).flatMap(([image, receivedAt]) =>
      isRemovable(image, receivedAt) ? { machine, image } : [],
    ),
  );
  if (copies.length + removals.length === 0) return [];
  const why = copies.length > 0 ? 'no registry has these images' : 'no service or saved release uses them';
  return [{ kind: 'supply-images', copies, removals, why }];
}

/**
 * When to check again on nodes that have just returned, and lack an image. They already take tasks, and no event follows
 * a listing or a copy that failed while they were starting. Null if there are none.
 */
export function imageRecheckMs(situation: Situation): number | null {
  if (!isLive(situation) || !situation.images) return null;
  const isLacking = situation.nodes.some((node) => {
    const listing = imagesOn(situation, node.machine.id);
    if (!listing || node.machine.engine === null || situation.now - listing.since >= MAX_ADMISSION_WAIT_MS)
      return false;
    return imagesInUse(situation).some(
      (image) => shouldHave(image, node) && !(image in listing.images) && holdersOf(image, situation).length > 0,
    );
  });
  return isLacking ? RETRY_MS.first : null;
}

/**
 * The joining nodes that stay paused until they have the shipped images in use, each with the wait to report. A node
 * does not wait for an image that no node has, after a lasting problem, or for more than five minutes.
 */
export function nodesAwaitingImages(situation: LiveSituation): ReadonlyMap<Node, Wait> {
  const inUse = situation.images ? imagesInUse(situation) : [];
  const waiting = situation.nodes.filter((node) => {
    const listing = imagesOn(situation, node.machine.id);
    if (!node.member || !isJoining(node.member) || !listing) return false;
    if (lastingProblemOf(listing, situation) !== undefined || situation.now - listing.since >= MAX_ADMISSION_WAIT_MS)
      return false;
    const lacking = inUse.filter((image) => shouldHave(image, node) && !(image in listing.images));
    return lacking.some((image) => isListingImages(situation) || holdersOf(image, situation).length > 0);
  });
  const waitOf = ({ machine }: Node): Wait => ({
    what: `${machine.id} takes tasks once the built images have been copied to it`,
    recheckMs: SLOW_RECHECK_MS,
  });
  return new Map(waiting.map((node) => [node, waitOf(node)]));
}

/**
 * Replaces the removal of a working node with a wait if that node may have a shipped image that none of the remaining
 * nodes has yet. No registry has the image, so it would be lost. The removal proceeds if no remaining node can receive
 * it.
 */
export function withoutLastImageHolders(plan: PartialPlan, situation: LiveSituation): PartialPlan {
  if (!situation.images) return plan;
  const removed = new Set(plan.steps.flatMap((step) => (step.kind === 'remove-machine' ? step.machine : [])));
  const staying = situation.nodes.filter((node) => !removed.has(node.machine.id) && !isLeaving(node));
  const lastImageOn = ({ machine, member }: Node): string | undefined =>
    imagesToSupply(situation).find((image) => {
      const holders = holdersOf(image, situation);
      const mayHave = holders.some((node) => node.machine === machine) || !imagesOn(situation, machine.id)?.isCurrent;
      const targets = staying.filter((node) => shouldHave(image, node));
      const isWorking = member?.state === 'ready' && machine.engine !== null;
      return isWorking && mayHave && targets.length > 0 && !targets.some((node) => holders.includes(node));
    });
  const delayed = situation.nodes.flatMap((node) => {
    const image = removed.has(node.machine.id) ? lastImageOn(node) : undefined;
    return image === undefined ? [] : { machine: node.machine.id, image };
  });
  return {
    ...plan,
    steps: plan.steps.filter(
      (step) => step.kind !== 'remove-machine' || !delayed.some(({ machine }) => machine === step.machine),
    ),
    waits: [
      ...plan.waits,
      ...delayed.map(({ machine, image }) => ({
        what: `${machine} is removed once its image ${image} has been copied to another node`,
        recheckMs: SLOW_RECHECK_MS,
      })),
    ],
  };
}
