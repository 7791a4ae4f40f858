import { createRecentResults } from '../../../../base/memoize.ts';
import { SKEP } from '../../../../model/commands.ts';
import { commandStep } from '../../../../model/diagnosis.ts';
import {
  hasDigest,
  normalizeImage,
  splitImage,
  withDefaultTag,
  withoutDigest,
} from '../../../../model/image-reference.ts';
import { type DesiredService, STACK_IMAGE_LABEL } from '../../../../model/stack.ts';
import type { StackRecord, VerifiedService } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { digestOf } from '../../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { confirmation } from '../../confirmation.ts';
import { isSubmissionOpen } from '../deployment/progress.ts';
import {
  declaredImage,
  deployedDigest,
  differingFields,
  imageDifference,
  isComparable,
  servicePairsOf,
} from '../diff/comparison.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';

/**
 * The baseline is the part of a stack's record against which skep detects drift. `services` has the hash of each live
 * spec. `verified` has the image digest and networks that Docker resolved for a service that matched its files.
 * `mismatches` counts the deployments after which a service still differed, and so did not count as deployed.
 */

type Baseline = Pick<StackRecord, 'services' | 'verified' | 'mismatches'>;

const specHashOf = ({ deployment }: ServiceView): string => deployment?.specHash ?? '';

/** Each plan asks for the image of every service. */
const imageDigests = createRecentResults<string>(1_000);

/** The baseline entry of a service that is not verified yet. It only identifies the declared image, by its hash. */
const unverifiedEntry = (declared: DesiredService, stack: StackSituation): VerifiedService => {
  const image = declaredImage(declared, stack);
  return { of: imageDigests(image, () => digestOf(image)) };
};

/** The baseline entry of a service that matches its files, with the image digest and networks that Docker resolved. */
function verifiedEntry(declared: DesiredService, { deployment }: ServiceView, stack: StackSituation): VerifiedService {
  const { spec } = deployment ?? {};
  return { ...unverifiedEntry(declared, stack), ...(spec && { digest: spec.digest, networks: spec.networks }) };
}

const baselineOf = (
  services: Baseline['services'],
  verified: Baseline['verified'],
  mismatches: Baseline['mismatches'],
): Baseline => ({
  services,
  ...(verified && Object.keys(verified).length > 0 && { verified }),
  ...(mismatches && Object.keys(mismatches).length > 0 && { mismatches }),
});

/**
 * The baseline after a deployment: compares each service with its files, and records it as verified or counts a
 * mismatch. Unchanged services need only an image check.
 */
export function baselineAfter(stack: StackSituation, previous: StackRecord | undefined): Baseline {
  const verified: Record<string, VerifiedService> = {};
  const mismatches: Record<string, number> = {};
  for (const [declared, service] of servicePairsOf(stack)) {
    const { name, hash } = declared;
    const previousEntry = previous?.verified?.[name];
    if (previousEntry) verified[name] = previousEntry;
    // A service with a different version will be rolled back or redeployed anyway.
    if (service.labels[LABEL.deployed] !== hash || hasInheritedImageDrift(declared, service, stack, previous)) continue;
    const mismatchCount = previous?.mismatches?.[name];
    const isModified = mismatchCount !== undefined || previous?.services[name] !== specHashOf(service);
    // The deployment may have created a network, or resolved a tag that had no digest before.
    const expected = previousEntry && {
      of: previousEntry.of,
      ...(previousEntry.digest && { digest: previousEntry.digest }),
    };
    const differs = isModified
      ? differingFields(declared, service, stack, expected).length > 0
      : imageDifference(declared, service, stack, expected) !== null;
    if (differs) mismatches[name] = (mismatchCount ?? 0) + 1;
    else verified[name] = verifiedEntry(declared, service, stack);
  }
  const services = Object.fromEntries(stack.liveServices.map((service) => [service.name, specHashOf(service)]));
  return baselineOf(services, verified, mismatches);
}

/**
 * The baseline during a deployment. It retains the services whose files did not change, so that their drift is still
 * detected.
 * @param changed the services that are missing, or whose files changed
 * @param isRetry an operator requested the deployment, which resets the failure counts
 */
export function baselineDuring(
  stack: StackSituation,
  previous: StackRecord | undefined,
  names: readonly string[],
  changed: readonly string[],
  isRetry: boolean,
): Baseline {
  // A service that Docker has already rolled back still has the baseline of its failed version.
  const reverted = stack.observed.rollback ? names.filter((name) => previous?.rolledBack?.[name] !== undefined) : [];
  const unchanged = <T>(entries: Readonly<Record<string, T>> = {}) =>
    Object.entries(entries).filter(([name]) => !changed.includes(name) && !reverted.includes(name));
  const verified = { ...previous?.verified };
  for (const declared of stack.desired.services.filter(({ name }) => names.includes(name))) {
    const exists = stack.liveServices.some(({ name }) => name === declared.name);
    if (!exists || deployedDigest(declared, stack, verified[declared.name]) === undefined)
      verified[declared.name] = unverifiedEntry(declared, stack);
  }
  const mismatches = unchanged(previous?.mismatches).map(([name, count]) => [name, isRetry ? 0 : count] as const);
  return baselineOf(Object.fromEntries(unchanged(previous?.services)), verified, Object.fromEntries(mismatches));
}

/**
 * Updates the record's baseline, so that a change after which a service still matches its files, such as a label that
 * skep advised, does not count as drift. Also adds the entries that earlier versions of skep did not record.
 */
export function refreshBaseline(stack: StackSituation, stackRecord: StackRecord): StackRecord {
  const { services: hashes, verified: previousVerified, mismatches: previousMismatches, ...rest } = stackRecord;
  const services = { ...hashes };
  const verified = { ...previousVerified };
  const mismatches = { ...previousMismatches };
  const isConfirmed = inheritedDrift(stack, stackRecord)?.isConfirmed;
  for (const [declared, service] of servicePairsOf(stack)) {
    const { name, hash } = declared;
    const isUnchanged = hashes[name] === specHashOf(service);
    if (hasInheritedImageDrift(declared, service, stack, stackRecord)) {
      if (!isConfirmed) continue;
      verified[name] = unverifiedEntry(declared, stack);
      mismatches[name] = 0;
    } else if (!isSubmissionOpen(stackRecord) && service.labels[LABEL.deployed] === hash) {
      const isVerified = isUnchanged && !(name in mismatches);
      // Without the networks' IDs, a change of networks would pass unnoticed.
      const hasNetworks = previousVerified?.[name]?.networks !== undefined || name in mismatches;
      const mayMatch = isUnchanged || (isComparable(service, stack) && hasNetworks);
      if (
        isVerified ||
        (mayMatch && differingFields(declared, service, stack, previousVerified?.[name]).length === 0)
      ) {
        services[name] = specHashOf(service);
        verified[name] = { ...previousVerified?.[name], ...verifiedEntry(declared, service, stack) };
        delete mismatches[name];
      } else verified[name] ??= unverifiedEntry(declared, stack);
    }
  }
  return { ...rest, ...baselineOf(services, verified, mismatches) };
}

/**
 * Maps each of these services that runs the wrong image to the image that its deployment must specify, with the
 * recorded digest if there is one. The Docker CLI would otherwise keep the running image.
 */
export function imagesToRestore(
  stack: StackSituation,
  names: readonly string[],
  previous: StackRecord | undefined,
): Readonly<Record<string, string>> {
  const entries = servicePairsOf(stack).flatMap(([declared, service]) => {
    const verified = previous?.verified?.[declared.name];
    if (!names.includes(declared.name) || imageDifference(declared, service, stack, verified) === null) return [];
    const image = declaredImage(declared, stack);
    const digest = hasDigest(image) ? '' : deployedDigest(declared, stack, verified);
    if (!digest && !wasDeployedWith(declared, service, stack)) return [];
    const name = withoutDigest(image);
    const pinnedDigest = splitImage(image).digest ?? digest;
    // The docker client adds `:latest` only to a name without a digest.
    const tagged = hasDigest(declared.image ?? '') ? name : withDefaultTag(name);
    return [[declared.name, pinnedDigest ? `${tagged}@${pinnedDigest}` : image] as const];
  });
  return Object.fromEntries(entries);
}

/** Whether the files named the same image at the service's last deployment as they do now. */
export function wasDeployedWith(declared: DesiredService, { labels }: ServiceView, stack: StackSituation): boolean {
  const image = canonicalImage(declaredImage(declared, stack));
  const labelledImages = [labels[LABEL.image], labels[STACK_IMAGE_LABEL]];
  return (
    labels[LABEL.deployed] === declared.hash ||
    labelledImages.some((candidate) => candidate !== undefined && canonicalImage(candidate) === image)
  );
}

const canonicalImage = (image: string): string => Object.values(normalizeImage(image)).join(' ');

/**
 * Whether the service runs another image than it was deployed with, and skep has never verified it. Earlier versions of
 * skep did not revert a changed image, so the service may have run it for months.
 */
const hasInheritedImageDrift = (
  declared: DesiredService,
  service: ServiceView,
  stack: StackSituation,
  stackRecord: StackRecord | undefined,
): boolean =>
  stackRecord?.verified?.[declared.name] === undefined &&
  LABEL.deployed in service.labels &&
  imageDifference(declared, service, stack) !== null &&
  wasDeployedWith(declared, service, stack);

interface InheritedDrift extends ReturnType<typeof confirmation> {
  readonly names: readonly string[];
  /** E.g. `shop_db (image is postgres:17 instead of postgres:16)`. */
  readonly description: string;
}

/**
 * Finds the services whose image was changed by hand under an older skep that did not check images, and whether an
 * operator has confirmed reverting them. Null if there are none.
 */
export function inheritedDrift(stack: StackSituation, stackRecord: StackRecord | undefined): InheritedDrift | null {
  const driftedPairs = servicePairsOf(stack).filter(([declared, service]) =>
    hasInheritedImageDrift(declared, service, stack, stackRecord),
  );
  if (driftedPairs.length === 0) return null;
  const descriptions = driftedPairs.map(
    ([declared, service]) => `${service.name} (${imageDifference(declared, service, stack)})`,
  );
  const images = driftedPairs.map(
    ([declared, { name, image }]) => `${name} ${image} ${declaredImage(declared, stack)}`,
  );
  const names = driftedPairs.map(([{ name }]) => name);
  return {
    ...confirmation(stack.situation, `revert ${images.join(' ')}`),
    names,
    description: descriptions.join(', '),
  };
}

/**
 * Holds the stack until an operator decides about images that were changed before skep verified them. Reverting such an
 * image could downgrade a database.
 */
export const inheritedDriftHold = (cluster: string, { description, change }: InheritedDrift): StackPlan => ({
  state: 'Held',
  cause: `changed before skep verified images: ${description}`,
  details: ['reverting could be a downgrade'],
  nextSteps: [
    commandStep('set the running image in the compose file, or run ', SKEP.confirm(cluster, change), ' to revert it'),
  ],
  change,
});
