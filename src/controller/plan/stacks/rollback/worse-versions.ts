import { changedDatabaseSetting } from '../../../../model/restart-risks.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { hasStarted } from '../deployment/progress.ts';
import { hasEarlierErrors } from '../health/check-verdict.ts';
import { keepsCrashing } from '../health/crashes.ts';
import { scalingObjectionsTo } from '../health/stopped-services.ts';
import { hasDesiredVersion, type StackSituation } from '../stack-plan.ts';
import { releasesOf } from './release-list.ts';
import { changedSince, isMigration, mapReleases } from './releases.ts';

/** An older version may be able to start, and still be worse than the one that has failed. Only an operator returns to it. */

/**
 * Records on each release which of its versions keep crashing while the files are about to replace them. Once the first
 * wave has started, a mark stays, because a restart of the database would excuse those crashes.
 */
export function withCrashingVersions(stack: StackSituation, record: StackRecord): StackRecord {
  const replaced = stack.liveServices.filter((service) => !hasDesiredVersion(service, stack));
  if (replaced.length === 0 || stack.observed.rollback) return record;
  return mapReleases(record, (release) => {
    const { crashing: known = [], ...rest } = release;
    const own = replaced.filter(({ name, labels }) => labels[LABEL.deployed] === release.services[name]);
    const retained = known.filter((name) => hasStarted(stack, record) || !own.some((service) => service.name === name));
    const found = own.flatMap((service) => (keepsCrashing(service, stack) ? service.name : []));
    const crashing = [...new Set([...retained, ...found])].sort();
    return isSameJson(crashing, known) ? release : { ...rest, ...(crashing.length > 0 && { crashing }) };
  });
}

/** Whether the live version of a service that is about to be replaced keeps crashing, or did when the deployment began. */
export const isCrashingVersion = (
  service: ServiceView,
  stack: StackSituation,
  record: StackRecord | undefined,
): boolean =>
  keepsCrashing(service, stack) ||
  releasesOf(record).some(
    ({ crashing, services }) =>
      crashing?.includes(service.name) && services[service.name] === service.labels[LABEL.deployed],
  );

/** Why a rollback to the release may make things worse, in any edition. Each clause can follow "because". */
export function objectionsTo(release: HealthyRelease, stack: StackSituation, record: StackRecord): readonly string[] {
  const { observed, desired, liveServices } = stack;
  const returning = changedSince(release, liveServices).filter((service) => !isMigration(service, release));
  const removed = Object.keys(release.services).filter(
    (name) => !release.jobs.includes(name) && !desired.services.some((service) => service.name === name),
  );
  const settingsOf = (hash = '') => observed.versions?.[hash];
  const objections = returning.flatMap(({ name, labels }) => {
    if (release.crashing?.includes(name)) return `the previous version of ${name} was crashing too`;
    if (record.deployment && hasEarlierErrors(name, record.deployment))
      return `the server errors began before ${name} was updated`;
    const newer = settingsOf(labels[LABEL.deployed]);
    // A new service may be a removed one under another name.
    const [setting] = (name in release.services ? [name] : removed).flatMap(
      (other) => changedDatabaseSetting({ older: settingsOf(release.services[other]), newer }) ?? [],
    );
    return setting ? `the previous value of ${setting} may select another database` : [];
  });
  return [...new Set([...objections, ...scalingObjectionsTo(release, stack, record)])].sort();
}
