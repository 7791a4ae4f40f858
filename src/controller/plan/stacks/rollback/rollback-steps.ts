import { userOf } from '../../../../model/data/data-users.ts';
import { hasDigest } from '../../../../model/image-reference.ts';
import {
  dataMountsOf,
  type RestartContext,
  type RestartRisks,
  restartRisksOf,
  versionedMountsOf,
} from '../../../../model/restart-risks.ts';
import type { ServiceStep } from '../../../../model/status/rollback-status.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isSameImage, SHORT_DIGEST_LENGTH } from '../diff/comparison.ts';
import { requiredBy } from '../health/outages.ts';
import { dependencyNamesIn, hasSafeDefaults, type StackSituation } from '../stack-plan.ts';

/** What another version would change about one service, and the risks of that. */

/**
 * Describes, for the status, how a rollback or its cancellation would change a live service.
 * @param hash the version that the service would get. Undefined if it would be removed.
 */
export function stepOf(
  service: ServiceView,
  { hash, image }: { readonly hash?: string | undefined; readonly image?: string | undefined },
  stack: StackSituation,
): ServiceStep {
  const { name, image: from } = service;
  const to = image && !hasDigest(image) && isSameImage(image, from) ? (from ?? image) : image;
  const [current, next] = [service.labels[LABEL.deployed], hash].map((one) => stack.observed.versions?.[one ?? '']);
  const changes =
    current &&
    next &&
    Object.keys({ ...current, ...next }).filter((setting) => current[setting]?.digest !== next[setting]?.digest);
  const hasData = dataMountsOf(userOf(service)).length > 0;
  return {
    service: name,
    action: hash === undefined ? 'remove' : 'update',
    ...(from && { from }),
    ...(to && { to }),
    ...(changes && { changes: changes.sort() }),
    ...(hasData && { hasData }),
    ...(hasData && versionedMountsOf(userOf(service)).length === 0 && { hasPlainFiles: true }),
  };
}

/**
 * Adds short digests to the step's images if they differ but have the same name, as after `skep deploy --push` or with
 * `images: Follow`.
 * @param digest that of the image which the service would get
 */
export function withImageDigests(step: ServiceStep, service: ServiceView, digest: string | undefined): ServiceStep {
  const current = service.deployment?.spec?.digest;
  if (!current || !digest || current === digest || !step.from || step.to !== step.from) return step;
  const named = (one: string): string => `${step.from}@${one.slice(0, SHORT_DIGEST_LENGTH)}`;
  return { ...step, from: named(current), to: named(digest) };
}

/**
 * The risks of starting the older version `hash` of the named service: data that the newer version may have converted
 * or migrated, and an old secret that would return. The service need not exist any more.
 */
export function restartRisksIn(
  name: string,
  hash: string,
  stack: StackSituation,
  change: Pick<RestartContext, 'hasNewImage' | 'startedJobs' | 'completedJobs'>,
): RestartRisks {
  const { liveServices } = stack;
  const { versions = {} } = stack.observed;
  const service = liveServices.find((candidate) => candidate.name === name);
  const settings = { older: versions[hash], newer: service ? versions[service.labels[LABEL.deployed] ?? ''] : {} };
  return restartRisksOf(service, {
    ...change,
    required: requiredBy(name, stack),
    services: liveServices,
    dependenciesOf: dependencyNamesIn(stack),
    settings,
  });
}

/**
 * Marks a rollback step as having data if version `hash` has mounts that the live service lacks: a version in between
 * may have converted their files. A version that skep has not read yet counts as having them.
 */
export function withTargetMounts(step: ServiceStep, hash: string, stack: StackSituation): ServiceStep {
  const { versions } = stack.observed;
  const live = stack.liveServices.find(({ name }) => name === step.service);
  const [current, target] = [live?.labels[LABEL.deployed] ?? '', hash].map((one) => versions?.[one]);
  // Without the live version's settings, its own mounts show whether it still writes files.
  const hasOtherMounts = current ? current.volumes?.digest !== target?.volumes?.digest : !step.hasData;
  // In edition 2, an unread version is a risk already, because it may have an older secret.
  const isUnread = versions !== undefined && target === undefined && !hasSafeDefaults(stack);
  if (!isUnread && !(target?.volumes?.hasVersionedData && hasOtherMounts)) return step;
  const { hasPlainFiles: _, ...rest } = step;
  return { ...rest, hasData: true };
}

/**
 * Marks a rollback step to version `hash` with the two risks that only edition 2 stacks count: it restores an old
 * secret or database setting, or the newer version may have migrated a database. Other stacks get the step unchanged.
 */
export function withEditionRisks(step: ServiceStep, hash: string, stack: StackSituation): ServiceStep {
  if (!hasSafeDefaults(stack)) return step;
  const hasNewImage = step.action === 'create' || step.to !== step.from;
  const { database, restoresSecret, databaseSetting } = restartRisksIn(step.service, hash, stack, { hasNewImage });
  return {
    ...step,
    ...((restoresSecret || databaseSetting) && { restoresSecret: true }),
    ...(database && { database }),
  };
}
