import { hasPlainFiles, isDatabase } from '../../../model/data/plain-files.ts';
import type { ServiceStep } from '../../../model/status/rollback-status.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { isSameImage, SHORT_DIGEST_LENGTH } from './comparison.ts';
import { dependenciesOf } from './order.ts';
import { requiredBy } from './outages.ts';
import { hasData, isDeclaredCompatible } from './releases.ts';
import { hasSafeDefaults, type StackSituation } from './verdict.ts';

/** What another version would change about one service, and the risks of that. */

/** An older version may not read, or may damage, what a newer one has written. */
export const hasVersionedData = (service: ServiceView): boolean => hasData(service) && !hasPlainFiles(service);

/** @param hash the version that the service would get. Undefined if it would be removed. */
export function stepOf(
  service: ServiceView,
  { hash, image }: { readonly hash?: string | undefined; readonly image?: string | undefined },
  stack: StackSituation,
): ServiceStep {
  const { name, image: from } = service;
  const to = image && !image.includes('@') && isSameImage(image, from) ? (from ?? image) : image;
  const [current, next] = [service.labels[LABEL.deployed], hash].map((one) => stack.observed.versions?.[one ?? '']);
  const changes =
    current &&
    next &&
    Object.keys({ ...current, ...next }).filter((setting) => current[setting]?.digest !== next[setting]?.digest);
  return {
    service: name,
    action: hash === undefined ? 'remove' : 'update',
    ...(from && { from }),
    ...(to && { to }),
    ...(changes && { changes: changes.sort() }),
    ...(hasData(service) && { hasData: true }),
    ...(hasData(service) && hasPlainFiles(service) && { hasPlainFiles: true }),
  };
}

/**
 * Tells apart two images with one name, as after `skep deploy --push` or with `images: Follow`.
 * @param digest that of the image which the service would get
 */
export function withImageDigests(step: ServiceStep, service: ServiceView, digest: string | undefined): ServiceStep {
  const current = service.deployment?.spec?.digest;
  if (!current || !digest || current === digest || !step.from || step.to !== step.from) return step;
  const named = (one: string): string => `${step.from}@${one.slice(0, SHORT_DIGEST_LENGTH)}`;
  return { ...step, from: named(current), to: named(digest) };
}

/** Adds the risks that only edition 2 counts to the step back to version `hash`. */
export function withRestartRisks(
  step: ServiceStep,
  service: ServiceView,
  hash: string,
  stack: StackSituation,
): ServiceStep {
  if (!hasSafeDefaults(stack)) return step;
  const restored = stack.observed.versions?.[hash] ?? {};
  const restoresSecret = step.changes?.some((setting) => restored[setting]?.isSecret) ?? true;
  const mayHaveMigrated = step.to !== step.from && !isDatabase(service) && !isCompatible(service, stack);
  const database = mayHaveMigrated ? requiredBy(service.name, stack).find(isDatabase)?.name : undefined;
  return { ...step, ...(restoresSecret && { restoresSecret }), ...(database && { database }) };
}

/** The same risks for a service that the newer version has removed or renamed. Its labels are no longer known. */
export function withCreationRisks(step: ServiceStep, hash: string, stack: StackSituation): ServiceStep {
  if (!hasSafeDefaults(stack)) return step;
  const restored = stack.observed.versions?.[hash];
  const restoresSecret = !restored || Object.values(restored).some(({ isSecret }) => isSecret);
  const database = requiredBy(step.service, stack).find(isDatabase)?.name;
  return { ...step, ...(restoresSecret && { restoresSecret }), ...(database && { database }) };
}

/** Its job is one that it depends on, or one with its image. */
function isCompatible(service: ServiceView, { desired, liveServices }: StackSituation): boolean {
  const dependencies = dependenciesOf(service.name, desired.services).map(({ name }) => name);
  const jobs = liveServices.filter(
    (job) => isJob(job) && (dependencies.includes(job.name) || job.image === service.image),
  );
  return [service, ...jobs].some(isDeclaredCompatible);
}
