import { userOf } from '../../../../model/data/data-users.ts';
import { type DeploymentRecord, isChangedBy, isInherited, mapChanges } from '../../../../model/deployment.ts';
import { versionedMountsOf } from '../../../../model/restart-risks.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { changedSince, mapReleases } from '../rollback/releases.ts';
import { countsAsScript } from '../rollback/withdrawable.ts';
import { hasDesiredVersion, hasSafeDefaults, type StackSituation } from '../stack-plan.ts';
import { crashVerdictsOf, endOfJobs } from './crashes.ts';
import { prerequisitesOf, requiredBy } from './outages.ts';

/**
 * New files may arrive during the watch of a release. A service that they leave unchanged keeps the rest of its watch:
 * the new deployment inherits its entry, and can still withdraw it. Only its crashes count against it.
 */

type Changes = DeploymentRecord['services'];

/**
 * The entries that a new deployment inherits from the recorded one. It inherits none if it runs a job, or changes a
 * prerequisite or a possible database of the service: that may cause the crashes, and the old version has never run
 * with the result.
 */
export function inheritedWatchesOf(stack: StackSituation, record: StackRecord | undefined): Changes {
  const { desired, liveServices, observed, situation } = stack;
  const { deployment, releases: [latest] = [] } = record ?? {};
  if (!record || !deployment || !latest || !hasSafeDefaults(stack) || observed.rollback) return {};
  const unchanged = liveServices.filter((service) => hasDesiredVersion(service, stack));
  const isUnchanged = ({ name }: { readonly name: string }) => unchanged.some((service) => service.name === name);
  const changing = desired.services.filter((service) => !isUnchanged(service));
  if (changing.some(({ isOneShot }) => isOneShot)) return {};
  // The recorded deployment may have started a script since it was last planned.
  const submitted = changedSince(latest, liveServices).filter(({ name }) => isChangedBy(deployment, name));
  if (submitted.some((service) => countsAsScript(service, stack, { ...record, deployment }))) return {};
  const entries = unchanged.flatMap((service) => {
    const { failure, withdrawal, ...change } = deployment.services[service.name] ?? {};
    const { serving, withdrawableUntil = 0 } = change;
    if (situation.now > withdrawableUntil || serving === service.labels[LABEL.deployed]) return [];
    const jobsEndedAt = Math.min(endOfJobs(service, stack, deployment, latest.at), latest.at);
    const inheritedFrom = change.inheritedFrom ?? Math.max(deployment.startedAt, jobsEndedAt);
    const stores = requiredBy(service.name, stack).filter((other) => versionedMountsOf(userOf(other)).length > 0);
    const isAffected = [...prerequisitesOf(service, stack), ...stores].some(({ name }) =>
      changing.some((one) => one.name === name),
    );
    return isAffected ? [] : [[service.name, { ...change, inheritedFrom }] as const];
  });
  return Object.fromEntries(entries);
}

/**
 * The services whose inherited watch has ended without a verdict, or that this deployment has to submit after all,
 * because they were withdrawn while it was held.
 */
export const endedWatchesOf = (stack: StackSituation, { services }: DeploymentRecord): readonly string[] =>
  Object.entries(services).flatMap(([name, change]) => {
    if (!isInherited(change) || change.withdrawal) return [];
    const isLive = stack.liveServices.some((service) => service.name === name && hasDesiredVersion(service, stack));
    const isOver = stack.situation.now > (change.withdrawableUntil ?? 0) && !change.failure;
    return isOver || !isLive ? name : [];
  });

/**
 * Records when skep first saw an inherited version keep crashing, in the phase `check`, which judges no other service.
 * On several nodes, the verdict waits from that time.
 */
export function withInheritedCrashes(stack: StackSituation, record: StackRecord, deployment: DeploymentRecord) {
  const verdicts = crashVerdictsOf(stack.liveServices, stack, { ...record, deployment });
  return mapChanges(deployment, (change, name) => {
    if (!isInherited(change)) return change;
    const { failure: _, ...cleared } = change;
    const verdict = verdicts.find(({ service }) => service === name);
    return verdict ? { ...cleared, failure: { reason: 'Crashed', at: verdict.seenAt } } : cleared;
  });
}

/** Marks the earlier releases that have a crashing inherited version as failed, so that no rollback returns to them. */
export function withInheritedFailures(stack: StackSituation, record: StackRecord): StackRecord {
  const inherited = stack.liveServices.filter(({ name }) => isInherited(record.deployment?.services[name]));
  const verdicts = crashVerdictsOf(inherited, stack, record).filter(({ isDecided }) => isDecided);
  if (verdicts.length === 0) return record;
  return mapReleases(record, (release) => {
    const changed = changedSince(release, inherited).map(({ name }) => name);
    const verdict = verdicts.find(({ service }) => !changed.includes(service));
    const isSpared = !verdict || release.hash === stack.desired.hash || release.failure !== undefined;
    return isSpared ? release : { ...release, failure: verdict.cause };
  });
}
