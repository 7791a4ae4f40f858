import type { ImageCheck } from '../../../model/data/image-check.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { isBind, isTemplate } from '../../../model/data/volumes.ts';
import { sha256 } from '../../../model/hash.ts';
import { hasDigest, NEEDS_LOGIN } from '../../../model/image-reference.ts';
import { isShippedImage, shippedArchOf } from '../../../model/shipped-images.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { holdersOf, imagesOn, isListingImages, lastingProblemOf } from '../image-supply.ts';
import { registryArch } from '../pools/pending-tasks.ts';
import type { LiveSituation } from '../situation.ts';
import { machineOf } from './phase-work.ts';

/** The downtime limit ends at the switch, so the destination must have the images before the service stops. */

interface ImageVerdict {
  readonly steps: readonly Step[];
  readonly isPending: boolean;
  /** Unless `isCertain`, the services might still start: skep could not tell. */
  readonly failure?: { readonly why: string; readonly isCertain: boolean };
}

const PASSED: ImageVerdict = { steps: [], isPending: false };
const PENDING: ImageVerdict = { steps: [], isPending: true };

/** Starts or evaluates the check of a move that has not stopped its services yet. */
export function checkImages(move: Move, situation: LiveSituation): ImageVerdict {
  const observed = situation.data?.imageCheck;
  if (observed === undefined || (move.phase !== 'copy' && move.phase !== 'bring')) return PASSED;
  const pulls = pullsOf(move, situation);
  if (pulls.length === 0) return PASSED;
  if (pulls.some((pull) => isBeingSupplied(pull, situation))) return PENDING;
  const id = sha256(JSON.stringify([move.asked, pulls]));
  if (observed?.id !== id) {
    const check = { id, pulls, source: machineOf(move.from, situation) };
    const why = `${move.service} is moving there`;
    return { ...PENDING, steps: [{ kind: 'pull-images', machine: machineOf(move.to, situation), check, why }] };
  }
  if (observed.failures === null) return PENDING;
  const failures = observed.failures.map(({ service, problem, isUnknown }) => {
    const { hasLogin, image = '' } = pulls.find((pull) => pull.service === service) ?? {};
    // Docker keeps the login that a service was deployed with, and skep cannot read it.
    const mayHaveLogin = !hasLogin && !isShippedImage(image) && NEEDS_LOGIN.test(problem);
    const mayHaveDigest =
      !hasDigest(image) &&
      situation.swarm.services.some(
        ({ name, digests, deployment }) => name === service && digests?.length && !deployment?.spec,
      );
    const isCertain = !isUnknown && !mayHaveLogin && !mayHaveDigest;
    const verdict = isCertain ? `${move.to} cannot run` : `skep cannot confirm that ${move.to} can run`;
    return { why: `${verdict} ${service}: ${problem}`, isCertain };
  });
  const failure = failures.find(({ isCertain }) => isCertain) ?? failures[0];
  return failure ? { ...PASSED, failure } : PASSED;
}

/** The live images of the services that will start on the destination, with their read-only binds. */
function pullsOf(move: Move, { swarm, nodes, desired }: LiveSituation): ImageCheck['pulls'] {
  const destination = nodes.flatMap(({ machine, member }) =>
    member?.hostname === move.to
      ? { machine: machine.id, hostname: move.to, arch: registryArch(member.platform.arch) }
      : [],
  );
  return swarm.services.flatMap(({ name, image, replicas, deployment, labels, readOnlyData = [] }) => {
    if (!image || replicas === 0 || destination.length === 0 || !servicesInMove(move).includes(name)) return [];
    const digest = deployment?.spec?.digest;
    const binds = readOnlyData.filter((source) => isBind(source) && !isTemplate(source));
    const stack = desired.spec.spec.stacks?.find((entry) => entry.name === labels[STACK_LABEL]);
    return {
      service: name,
      image: digest ? `${image}@${digest}` : image,
      ...(binds.length > 0 && { binds }),
      nodes: destination,
      hasLogin: stack?.registryAuth === true,
    };
  });
}

/** Whether the destination lacks a built image that it is about to get from another node. */
function isBeingSupplied({ image, nodes: [node] }: ImageCheck['pulls'][number], situation: LiveSituation): boolean {
  const listing = node && imagesOn(situation, node.machine);
  if (!listing || !isShippedImage(image) || image in listing.images || shippedArchOf(image) !== node.arch) return false;
  return (
    lastingProblemOf(listing, situation) === undefined &&
    (isListingImages(situation) || holdersOf(image, situation).length > 0)
  );
}
