import { type DataUser, declaredUserOf, userOf } from '../../../../model/data/data-users.ts';
import { normalizeImage } from '../../../../model/image-reference.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import type { Difference } from '../../../../model/plan.ts';
import {
  type DeclaredStack,
  type DesiredService,
  type ObservedStack,
  STACK_IMAGE_LABEL,
} from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { ServiceView, SwarmView } from '../../../../model/swarm/swarm-view.ts';
import { describeJobSchedule } from '../../schedules/job-takeover.ts';
import type { LiveSituation } from '../../situation.ts';
import type { StackSituation } from '../stack-plan.ts';
import { changedFields, hasOtherImage } from './changed-fields.ts';
import { isSameImage, SHORT_DIGEST_LENGTH } from './comparison.ts';

/** How a stack's services differ from their compose files or from the last deployment. */

const RETAINED_STACK = 'is no longer in the spec, but keeps running because deletionPolicy is Retain';

interface ChangedService {
  readonly name: string;
  readonly exists: boolean;
}

/** The stacks of the spec whose files are usable. */
export const declaredStacksOf = (situation: LiveSituation): readonly StackSituation[] =>
  situation.stacks.flatMap((observed) => {
    const declared = situation.desired.spec.spec.stacks?.find(({ name }) => name === observed.name);
    const liveServices = servicesOf(observed.name, situation.swarm);
    return declared && observed.desired?.ok
      ? { observed, declared, desired: observed.desired.value, liveServices, situation }
      : [];
  });

/**
 * The services that are missing or were not deployed from the current files.
 * @param recordedHashes the recorded spec hashes. A service with a different hash was changed externally, and also differs
 */
export const changedServices = (
  { desired, liveServices }: Pick<StackSituation, 'liveServices'> & { desired: Pick<DeclaredStack, 'services'> },
  recordedHashes: StackRecord['services'] = {},
): readonly ChangedService[] =>
  desired.services.flatMap(({ name, hash }) => {
    const service = liveServices.find((candidate) => candidate.name === name);
    const specHash = service?.deployment?.specHash ?? '';
    const isUnchanged = service?.labels[LABEL.deployed] === hash && (recordedHashes[name] ?? specHash) === specHash;
    return isUnchanged ? [] : [{ name, exists: service !== undefined }];
  });

/** Services that the files do not declare. */
export const undeclaredServicesOf = ({
  desired,
  liveServices,
}: Pick<StackSituation, 'desired' | 'liveServices'>): readonly ServiceView[] =>
  liveServices.filter(({ name }) => !desired.services.some((service) => service.name === name));

/**
 * Summarizes a deployment for its step's reason: the new services, the changed ones with their fields, and the tags
 * that now have another digest.
 * @param previous the last deployment
 */
export function describeChangedServices(
  different: readonly ChangedService[],
  { services, followed }: DeclaredStack,
  liveServices: readonly ServiceView[],
  previous: Pick<StackRecord, 'images'> = {},
): string {
  const retagged = different.flatMap(({ name }) => {
    const { image = '' } = services.find((candidate) => candidate.name === name) ?? {};
    const previousDigest = previous.images?.[image];
    const currentDigest = followed?.images[image];
    if (!previousDigest || !currentDigest || previousDigest === currentDigest) return [];
    const { tag } = normalizeImage(image);
    return [{ name, why: `${name}: ${tag} is now ${currentDigest.slice(0, SHORT_DIGEST_LENGTH)}` }];
  });
  const others = different.filter(({ name }) => !retagged.some((candidate) => candidate.name === name));
  const changed = others
    .filter(({ exists }) => exists)
    .map(({ name }) => {
      const service = liveServices.find((candidate) => candidate.name === name);
      const desired = services.find((candidate) => candidate.name === name);
      if (service && service.labels[LABEL.deployed] === desired?.hash)
        return `${name} (differs from its last deployment)`;
      const fields = service && desired && changedFields(service, desired);
      return fields ? `${name} (${fields})` : name;
    });
  const added = others.filter(({ exists }) => !exists).map(({ name }) => name);
  return [
    ...(added.length > 0 ? [`new: ${added.join(', ')}`] : []),
    ...(changed.length > 0 ? [`changed: ${changed.join(', ')}`] : []),
    ...retagged.map(({ why }) => why),
  ].join('; ');
}

const rerunSuffix = ({ labels }: ServiceView, { isOneShot }: DesiredService): string =>
  isOneShot && labels[LABEL.deployed] !== undefined ? '; the job runs again' : '';

/** Describes the change to an existing service. */
function describeServiceChange(
  service: ServiceView,
  desired: DesiredService,
  followed: DeclaredStack['followed'],
): string {
  const { labels } = service;
  if (labels[LABEL.deployed] === undefined) {
    const reason = takeoverRestartReason(service, desired);
    if (reason !== '') return `taken over and restarted: ${reason}`;
    return desired.otherwise?.length === 0
      ? 'taken over without a restart'
      : 'taken over; restarted only if its files differ from the running service';
  }
  const previousImage = labels[LABEL.image] ?? labels[STACK_IMAGE_LABEL];
  const { image } = desired;
  const digest = followed?.images[image ?? ''];
  const isSameDeployedImage = digest ? previousImage?.endsWith(digest) : previousImage === image;
  const changed = changedFields(service, desired);
  if (changed !== null && (!digest || isSameDeployedImage || hasOtherImage(service, desired))) return changed;
  if (!previousImage || !image || isSameDeployedImage) return 'compose files changed';
  const nextImage = digest ? `${image}@${digest}` : image;
  return `image: ${previousImage} → ${nextImage}`.replaceAll(/(sha256:\w{12})\w+/g, '$1');
}

/**
 * The known reasons why a takeover restarts a service: changed fields, a job, or configs and secrets that skep renames.
 * If empty, only an undetected difference would restart it.
 */
function takeoverRestartReason(
  { labels, mode, image: liveImage, digests = [] }: ServiceView,
  { image, renamed = [], otherwise: differingFields = [] }: DesiredService,
): string {
  const previousImage = labels[STACK_IMAGE_LABEL];
  // The service may have been manually updated to the image that its files now declare.
  const runsDeclaredImage =
    (previousImage === image && isSameImage(image, liveImage)) ||
    digests.some((digest) => image === `${liveImage}@${digest}`);
  const hasOtherImage = (previousImage !== undefined && !runsDeclaredImage) || differingFields.includes('image');
  // An entry such as `secret db_password` accounts for the field `secrets`.
  const renamedFields = renamed.map((entry) => `${entry.split(' ')[0]}s`);
  // The image and the renames have their own reasons. Changed constraints leave tasks in place where they still match.
  const omittedFields = ['image', 'placement', ...renamedFields];
  const fields = differingFields.filter((field) => !omittedFields.includes(field));
  return [
    ...(hasOtherImage ? ['different image'] : []),
    ...(fields.length > 0 ? [`changes in ${fields.join(', ')}`] : []),
    ...(mode.endsWith('-job') && !isScheduled(labels) ? ['Docker reruns jobs on every deployment'] : []),
    ...(renamed.length > 0 ? [`new names for ${renamed.join(', ')}`] : []),
  ].join(', ');
}

/** The unmanaged services that a takeover restarts, each with the reason. */
export const takeoverRestartsOf = ({
  desired,
  liveServices,
}: Pick<StackSituation, 'desired' | 'liveServices'>): readonly string[] =>
  desired.services.flatMap((declared) => {
    const service = liveServices.find(
      ({ name, labels }) => name === declared.name && labels[LABEL.deployed] === undefined,
    );
    const reason = service ? takeoverRestartReason(service, declared) : '';
    return reason === '' ? [] : [`${declared.name} (${reason})`];
  });

/** Names the removed services whose volumes a new one takes over, because that costs an outage. See `data/one-writer.ts`. */
function describeHandOver(next: DataUser, removed: readonly ServiceView[]): string {
  const isWriter = ({ isJob, isDiscarded }: DataUser): boolean => !isJob && !isDiscarded;
  const handOvers = removed.map(userOf).flatMap((old) => {
    const sources = old.writes.filter((source) => next.writes.includes(source));
    if (sources.length === 0 || !isWriter(old) || !isWriter(next)) return [];
    return `takes over ${sources.join(', ')} from ${old.name}, which stops first`;
  });
  return handOvers.join('; ');
}

/**
 * The services that a deployment would create, change or remove, for the user-facing diff.
 * @param swarm null if the cluster does not exist yet
 * @param retainsStacks whether a stack keeps running after its removal from the spec
 */
export function serviceDifferences(
  stacks: readonly ObservedStack[],
  swarm: SwarmView | null,
  retainsStacks = false,
): readonly Difference[] {
  return stacks.flatMap(({ name, desired, rollback }): readonly Difference[] => {
    if (desired === null && retainsStacks) return [{ sign: '!', subject: `stack ${name}`, change: RETAINED_STACK }];
    if (rollback)
      return [{ sign: '!', subject: `stack ${name}`, change: 'has a rollback, which lasts until its files change' }];
    const stackServices = swarm ? servicesOf(name, swarm) : [];
    if (desired?.isWithheld) return [];
    if (desired?.ok === false) return [{ sign: '!', subject: `stack ${name}`, change: desired.problem }];
    const services = desired?.value.services ?? [];
    const removed = stackServices.filter((live) => !services.some((service) => service.name === live.name));
    const differences = changedServices({ desired: { services }, liveServices: stackServices }).map(
      ({ name: service }): Difference => {
        const liveService = stackServices.find((candidate) => candidate.name === service);
        const declared = services.find((candidate) => candidate.name === service);
        const subject = `service ${service}`;
        if (liveService && declared) {
          const detail = describeServiceChange(liveService, declared, desired?.value.followed);
          const rerun = rerunSuffix(liveService, declared);
          return { sign: '~', subject, change: detail + rerun, ...(rerun && { detail }) };
        }
        const created = `new in stack ${name}${declared ? describeJobSchedule(declared, swarm) : ''}`;
        const detail = declared && describeHandOver(declaredUserOf(name, declared), removed);
        return { sign: '+', subject, ...(detail ? { change: `${created}; ${detail}`, detail } : { change: created }) };
      },
    );
    return [
      ...differences,
      ...removed.map(
        (live): Difference => ({ sign: '-', subject: `service ${live.name}`, change: `no longer in stack ${name}` }),
      ),
    ];
  });
}
