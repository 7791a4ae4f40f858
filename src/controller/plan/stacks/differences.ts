import { isScheduled } from '../../../model/jobs/schedule.ts';
import type { Difference } from '../../../model/plan.ts';
import {
  type DeclaredStack,
  type DesiredService,
  type ObservedStack,
  STACK_IMAGE_LABEL,
  STACK_LABEL,
  type StackRecord,
} from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { describeJobSchedule } from '../schedules/who-starts.ts';
import { changedFields, hasOtherImage } from './changed-fields.ts';
import { isSameImage, SHORT_DIGEST } from './comparison.ts';
import type { StackSituation } from './verdict.ts';

/** How a stack's services differ from their compose files or from the last deployment. */

interface ChangedService {
  readonly name: string;
  readonly isThere: boolean;
}

export const servicesOf = (stack: string, { services }: SwarmView): readonly ServiceView[] =>
  services.filter(({ labels }) => labels[STACK_LABEL] === stack);

/**
 * The services that are missing or were not deployed from the current files.
 * @param noted the recorded spec hashes. A service with a different hash was changed externally, and also differs
 */
export const changedServices = (
  { desired, seen }: { readonly desired: Pick<DeclaredStack, 'services'>; readonly seen: readonly ServiceView[] },
  noted: StackRecord['services'] = {},
): readonly ChangedService[] =>
  desired.services.flatMap(({ name, hash }) => {
    const service = seen.find((one) => one.name === name);
    const specHash = service?.deployment?.specHash ?? '';
    const isSame = service?.labels[LABEL.deployed] === hash && (noted[name] ?? specHash) === specHash;
    return isSame ? [] : [{ name, isThere: service !== undefined }];
  });

/** Services that the files do not declare. */
export const leftoversOf = ({ desired, seen }: Pick<StackSituation, 'desired' | 'seen'>): readonly ServiceView[] =>
  seen.filter(({ name }) => !desired.services.some((service) => service.name === name));

/** @param before the last deployment */
export function describeChangedServices(
  different: readonly ChangedService[],
  { services, followed }: DeclaredStack,
  seen: readonly ServiceView[],
  before: Pick<StackRecord, 'images'> = {},
): string {
  const moved = different.flatMap(({ name }) => {
    const { image = '', fields: { image: written = image } = {} } = services.find((one) => one.name === name) ?? {};
    const [was, is] = [before.images?.[image], followed?.images[image]];
    if (!was || !is || was === is) return [];
    // Hide the tag if part of the image name came from the env file.
    const tag = written === image ? (/:([^:/]+)$/.exec(image)?.[1] ?? 'latest') : 'its tag';
    return [{ name, why: `${name}: ${tag} is now ${is.slice(0, SHORT_DIGEST)}` }];
  });
  const others = different.filter(({ name }) => !moved.some((one) => one.name === name));
  const changed = others
    .filter(({ isThere }) => isThere)
    .map(({ name }) => {
      const service = seen.find((one) => one.name === name);
      const desired = services.find((one) => one.name === name);
      const fields = service && desired && changedFields(service, desired);
      return fields ? `${name} (${fields})` : name;
    });
  const added = others.filter(({ isThere }) => !isThere).map(({ name }) => name);
  return [
    ...(added.length > 0 ? [`new: ${added.join(', ')}`] : []),
    ...(changed.length > 0 ? [`changed: ${changed.join(', ')}`] : []),
    ...moved.map(({ why }) => why),
  ].join('; ');
}

/** Describes the change to an existing service. */
function changeOf(service: ServiceView, desired: DesiredService, followed: DeclaredStack['followed']): string {
  const { labels } = service;
  if (labels[LABEL.deployed] === undefined) {
    const why = takeoverRestartReason(service, desired);
    if (why !== '') return `taken over and restarted: ${why}`;
    return desired.otherwise?.length === 0
      ? 'taken over without a restart'
      : 'taken over; restarted only if its files differ from the running service';
  }
  const before = labels[LABEL.image] ?? labels[STACK_IMAGE_LABEL];
  const { image, fields } = desired;
  const digest = followed?.images[image ?? ''];
  const isSame = digest ? before?.endsWith(digest) : before === image;
  const changed = changedFields(service, desired);
  if (changed !== null && (!digest || isSame || hasOtherImage(service, desired))) return changed;
  if (!before || !image || isSame) return 'compose files changed';
  // Part of the image name came from the env file.
  if (fields?.image !== undefined && fields.image !== image) return 'image changed';
  const after = digest ? `${image}@${digest}` : image;
  return `image: ${before} → ${after}`.replaceAll(/(sha256:\w{12})\w+/g, '$1');
}

/**
 * The known reasons why a takeover restarts a service: changed fields, a job, or configs and secrets that skep renames.
 * If empty, only an undetected difference would restart it.
 */
function takeoverRestartReason(
  { labels, mode, image: living, digests = [] }: ServiceView,
  { image, renamed = [], otherwise = [] }: DesiredService,
): string {
  const before = labels[STACK_IMAGE_LABEL];
  // The service may have been manually updated to the image that its files now declare.
  const isSame =
    (before === image && isSameImage(image, living)) || digests.some((digest) => image === `${living}@${digest}`);
  // Changed constraints leave tasks in place where they still match.
  const told = ['image', 'placement', ...renamed.map((one) => `${one.split(' ')[0]}s`)];
  const fields = otherwise.filter((field) => !told.includes(field));
  return [
    ...((before !== undefined && !isSame) || otherwise.includes('image') ? ['different image'] : []),
    ...(fields.length > 0 ? [`changes in ${fields.join(', ')}`] : []),
    ...(mode.endsWith('-job') && !isScheduled(labels) ? ['Docker reruns jobs on every deployment'] : []),
    ...(renamed.length > 0 ? [`new names for ${renamed.join(', ')}`] : []),
  ].join(', ');
}

/** The unmanaged services that a takeover restarts, each with the reason. */
export const restartsOf = ({ desired, seen }: Pick<StackSituation, 'desired' | 'seen'>): readonly string[] =>
  desired.services.flatMap((one) => {
    const service = seen.find(({ name, labels }) => name === one.name && labels[LABEL.deployed] === undefined);
    const why = service ? takeoverRestartReason(service, one) : '';
    return why === '' ? [] : [`${one.name} (${why})`];
  });

/**
 * The services that a deployment would create, change or remove, for the user-facing diff.
 * @param swarm null if the cluster does not exist yet
 */
export function serviceDifferences(stacks: readonly ObservedStack[], swarm: SwarmView | null): readonly Difference[] {
  return stacks.flatMap(({ name, desired }): readonly Difference[] => {
    const seen = swarm ? servicesOf(name, swarm) : [];
    if (desired?.ok === false) return [{ sign: '!', subject: `stack ${name}`, change: desired.problem }];
    const services = desired?.value.services ?? [];
    const differences = changedServices({ desired: { services }, seen }).map(({ name: service }): Difference => {
      const [living, declared] = [
        seen.find((one) => one.name === service),
        services.find((one) => one.name === service),
      ];
      return living && declared
        ? { sign: '~', subject: `service ${service}`, change: changeOf(living, declared, desired?.value.followed) }
        : {
            sign: '+',
            subject: `service ${service}`,
            change: `new in stack ${name}${declared ? describeJobSchedule(declared, swarm) : ''}`,
          };
    });
    const gone = seen.filter((one) => !services.some((service) => service.name === one.name));
    return [
      ...differences,
      ...gone.map(
        (one): Difference => ({ sign: '-', subject: `service ${one.name}`, change: `no longer in stack ${name}` }),
      ),
    ];
  });
}
