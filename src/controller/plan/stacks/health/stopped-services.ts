import { isChangedBy } from '../../../../model/deployment.ts';
import type { DesiredService } from '../../../../model/stack.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { releasesOf } from '../rollback/release-list.ts';
import type { StackSituation } from '../stack-plan.ts';

/** Long-running services that their files stop with `replicas: 0`. A service that was scaled by hand is none of them. */

export const isDeclaredStopped = ({ isIdle, isOneShot }: DesiredService): boolean => isIdle === true && !isOneShot;

/** Whether the service has no replicas because its live version declares none, even if the files have changed since. */
export function isStoppedByFiles(
  { name, labels, replicas }: ServiceView,
  { desired }: Pick<StackSituation, 'desired'>,
  record: StackRecord | undefined,
): boolean {
  const hash = labels[LABEL.deployed];
  return (
    replicas === 0 &&
    (desired.services.some((one) => one.name === name && one.hash === hash && isDeclaredStopped(one)) ||
      releasesOf(record).some(({ services, stopped }) => services[name] === hash && stopped?.includes(name)))
  );
}

/** Whether the release has the service as a long-running one with replicas. */
const runsIn = ({ services, jobs, stopped = [] }: HealthyRelease, name: string): boolean =>
  name in services && !jobs.includes(name) && !stopped.includes(name);

/**
 * Whether a deployment of `declared` stops the service, or starts it again. For a start, the last release counts beside
 * the live service, because an unfinished deployment may already have scaled it. A stop excuses errors, so only the
 * deployment that removes the replicas counts as one.
 */
export function scalingOf(declared: DesiredService, live: ServiceView, previous: HealthyRelease | undefined) {
  const { name, isOneShot, job } = declared;
  if (isOneShot || job || live.deployment?.done || previous?.jobs.includes(name)) return {};
  if (!isDeclaredStopped(declared))
    return !declared.isLive && (live.replicas === 0 || previous?.stopped?.includes(name))
      ? ({ scaling: 'start' } as const)
      : {};
  return live.replicas !== 0 ? ({ scaling: 'stop' } as const) : {};
}

/** The services that the deployment stops, or starts again. */
export const scaledBy = (deployment: StackRecord['deployment'], scaling: 'stop' | 'start'): readonly string[] =>
  Object.entries(deployment?.services ?? {}).flatMap(([name, change]) =>
    deployment && change.scaling === scaling && isChangedBy(deployment, name) ? name : [],
  );

/** Why skep does not roll back to the release by itself: it would undo a stop or a start. Each clause can follow "because". */
export function scalingObjectionsTo(release: HealthyRelease, { desired }: StackSituation, record: StackRecord) {
  const started = scaledBy(record.deployment, 'start');
  return desired.services.flatMap((service) => {
    const { name } = service;
    if (isDeclaredStopped(service)) return runsIn(release, name) ? `the stopped service ${name} would start` : [];
    if (release.stopped?.includes(name)) return `${name} would be stopped again`;
    return started.includes(name) ? `${name} was stopped before this deployment` : [];
  });
}
