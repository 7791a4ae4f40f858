import { normalizeImage, withDigest } from '../../../../model/image-reference.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { withoutPinnedNode } from '../../../../model/policy/pinned-node.ts';
import { excludedNodesOf, withSurge } from '../../../../model/policy/surge.ts';
import { isSimulated } from '../../../../model/provider-traits.ts';
import type { DeclaredSpec, DesiredService } from '../../../../model/stack.ts';
import type { VerifiedService } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { digestOf, OPERATOR_LABELS, REPLICAS_FIELD } from '../../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import type { StackSituation } from '../stack-plan.ts';

/** Compares a running service with the service that the stack's files declare. */

type Stack = Pick<StackSituation, 'observed' | 'desired'>;

/** The declared services that exist, each with its running counterpart. */
export const servicePairsOf = ({
  desired,
  liveServices,
}: StackSituation): readonly (readonly [DesiredService, ServiceView])[] =>
  desired.services.flatMap((declared) => {
    const service = liveServices.find(({ name }) => name === declared.name);
    return service ? [[declared, service] as const] : [];
  });

/** Whether both the live and the declared spec of the service are known. If not, only the image can be compared. */
export const isComparable = ({ name, deployment }: ServiceView, { observed }: Stack): boolean =>
  deployment?.spec !== undefined && observed.specs?.[name] !== undefined;

/**
 * Whether an outdated agent has reported the service. An agent of an earlier version reports no fields, and mistakes
 * skep's temporary pin for a change.
 */
export const isFromOlderAgent = ({ name, deployment }: ServiceView, { observed, situation }: StackSituation): boolean =>
  deployment?.spec === undefined &&
  observed.specs?.[name] !== undefined &&
  !isSimulated(situation.desired.spec.spec.provider);

/**
 * Notices that name the services for which skep can detect drift only in the image, because the declared or the live
 * spec is unknown. Simulated clusters get none.
 */
export function unverifiedServiceNotices(stack: StackSituation): readonly string[] {
  const services = servicePairsOf(stack).map(([, service]) => service);
  const notice = (affected: readonly ServiceView[], reason: string): readonly string[] =>
    affected.length === 0
      ? []
      : [`only the image of ${affected.map(({ name }) => name).join(', ')} is verified: ${reason}`];
  const undeclared = services.filter((service) => service.deployment?.spec && !isComparable(service, stack));
  const unreported = services.filter((service) => isFromOlderAgent(service, stack));
  return [
    ...notice(undeclared, 'the docker client did not translate the files'),
    ...notice(unreported, 'the agent on the manager is too old to report other fields'),
  ];
}

/**
 * The fields in which the live service differs from its files, e.g. `environment`. Only image and replicas include
 * their values, because others may be secret. If either spec is unknown, only the image is compared.
 * @param verified the values that the files leave unspecified, as of the last deployment
 */
export function differingFields(
  declared: DesiredService,
  service: ServiceView,
  stack: Stack,
  verified?: VerifiedService,
): readonly string[] {
  const image = imageDifference(declared, service, stack, verified);
  const images = image === null ? [] : [image];
  const declaredSpec = stack.observed.specs?.[declared.name];
  const running = service.deployment?.spec;
  if (!declaredSpec || !running) return images;
  const names = new Set([...Object.keys(declaredSpec.fields), ...Object.keys(running.fields)]);
  if (declared.isLive || isScheduled(service.labels)) names.delete(REPLICAS_FIELD);
  // A client or manager before Docker 25 drops a start interval, which is not worth a restart.
  const lacksInterval = declaredSpec.olderHealthcheck && declaredSpec.olderHealthcheck === running.fields.healthcheck;
  if (lacksInterval && service.labels[LABEL.deployed] === declared.hash) names.delete('healthcheck');
  const fields = [
    ...[...names].filter((name) => declaredSpec.fields[name] !== running.fields[name]),
    ...((verified?.networks ?? running.networks) === running.networks ? [] : ['networks']),
    ...(hasOtherConstraints(declaredSpec, service) ? ['deploy.placement'] : []),
    ...(hasOtherLabels(declaredSpec, service) ? ['deploy.labels'] : []),
  ];
  return [...images, ...[...new Set(fields)].sort()];
}

/** The service's image from the files, with the digest that `images: Follow` resolved, if any. */
export function declaredImage({ image = '' }: DesiredService, { desired }: Pick<Stack, 'desired'>): string {
  const digest = desired.followed?.images[image];
  return digest === undefined ? image : `${image}@${digest}`;
}

/**
 * The digest that the declared tag resolved to at deployment. Empty if there was none. Undefined if `verified`, the
 * service's recorded entry, is missing, has no digest yet or belongs to another image.
 */
export const deployedDigest = (
  declared: DesiredService,
  stack: Stack,
  verified?: VerifiedService,
): string | undefined => (verified?.of === digestOf(declaredImage(declared, stack)) ? verified.digest : undefined);

/**
 * Describes how the running image differs from the declared one, by name or digest. Null if they match, or either is
 * unknown.
 */
export function imageDifference(
  declared: DesiredService,
  service: ServiceView,
  stack: Stack,
  verified?: VerifiedService,
): string | null {
  if (declared.image === undefined || service.image === undefined) return null;
  const image = declaredImage(declared, stack);
  // With this label, swarm-cronjob resolves the tag again at each run.
  const isFloating = service.labels['swarm.cronjob.query-registry'] === 'true';
  const expected = normalizeImage(image).digest ?? (isFloating ? undefined : deployedDigest(declared, stack, verified));
  const actual = service.deployment?.spec?.digest;
  const isOtherDigest = expected !== undefined && actual !== undefined && expected !== actual;
  const isOtherName = !isSameImage(image, service.image);
  if (!isOtherName && !isOtherDigest) return null;
  // A part of the name came from the stack's env file, which may be secret.
  if ((declared.fields?.image ?? declared.image) !== declared.image) return 'image';
  const formatImage = (name: string, digest = ''): string =>
    isOtherName ? name : withDigest(name, digest.slice(0, SHORT_DIGEST_LENGTH));
  return `image is ${formatImage(service.image, actual)} instead of ${formatImage(declared.image, expected)}`;
}

/** `sha256:` and 12 digits, as docker shows a digest. */
export const SHORT_DIGEST_LENGTH = 19;

/**
 * Whether two images have the same repository and tag. The tag is ignored if `declared` has a digest, and digests are
 * never compared. Also true if either image is unknown.
 */
export function isSameImage(declared: string | undefined, running: string | undefined): boolean {
  if (declared === undefined || running === undefined) return true;
  const expected = normalizeImage(declared);
  const actual = normalizeImage(running);
  return expected.repository === actual.repository && (expected.digest !== undefined || expected.tag === actual.tag);
}

/**
 * Whether the service's placement constraints differ from its files. Ignores skep's own constraints: permanent pins,
 * deployment pins and surge constraints.
 */
function hasOtherConstraints({ constraints }: DeclaredSpec, service: ServiceView): boolean {
  const withoutSkepConstraints = excludedNodesOf(service.labels).reduce(
    (rest, node) => withSurge(rest, node, false),
    withoutPinnedNode(service),
  );
  return (
    withoutSkepConstraints.constraints.some((constraint) => !constraints.includes(constraint)) ||
    constraints.some((constraint) => !service.constraints.includes(constraint))
  );
}

/**
 * Whether the live service's data, drain or backup label (`OPERATOR_LABELS`) differs from the files. A value that
 * skep tells operators to set by hand, such as `skep.drain=force`, is ignored, or it would be reverted as drift.
 */
function hasOtherLabels(declaredSpec: DeclaredSpec, service: ServiceView): boolean {
  const advised = advisedLabels(declaredSpec, service);
  return OPERATOR_LABELS.some((name) => service.labels[name] !== (advised[name] ?? declaredSpec.labels[name]));
}

/**
 * The live service's labels that skep's messages advise operators to add by hand, such as `skep.drain=force`, and that
 * differ from the files. They do not count as drift. No such label may switch off a backup that the files declare.
 */
export function advisedLabels({ labels: declared }: DeclaredSpec, { labels }: ServiceView): ServiceView['labels'] {
  const advice: Readonly<Record<string, readonly string[]>> = {
    [LABEL.data]: ['discard'],
    [LABEL.drain]: ['force', 'skip', 'surge'],
    [LABEL.backup]: LABEL.backup in declared ? [] : ['none'],
  };
  return Object.fromEntries(
    Object.entries(labels).filter(([name, value]) => advice[name]?.includes(value) && declared[name] !== value),
  );
}
