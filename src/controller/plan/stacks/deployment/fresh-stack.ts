import { copiesOfSources } from '../../../../model/data/volumes.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { changeOf } from '../../data/change.ts';
import { hasLocally } from '../../data/users.ts';
import { hasSafeDefaults, type StackSituation } from '../stack-plan.ts';
import { attemptOf } from './progress.ts';

/**
 * A wave (the services that are submitted together) waits for Docker's update monitor period of its dependencies, so
 * that a release that fails at once changes no more than it must. A fresh stack has no services or data to protect, so
 * its waves overlap those periods.
 */

/**
 * Whether this is the first deployment of an edition 2 stack that has no data anywhere. False if it may have some: a
 * node has not reported its volumes, a volume is remote, or `restoreBeforeStart` is set.
 */
export function isFreshStack(stack: StackSituation): boolean {
  const { liveServices, situation } = stack;
  if (!hasSafeDefaults(stack) || liveServices.length > 0) return false;
  const { declared: users, copies } = changeOf(stack);
  const sources = users.flatMap((user) => user.sources);
  const mayHaveData = situation.nodes.some(
    (node) => node.machine.localData === null || sources.some((source) => hasLocally(node, source)),
  );
  const mayRestore = situation.desired.spec.spec.backups?.restoreBeforeStart;
  const hasRemoteData = users.some(({ remote }) => remote.length > 0);
  return !mayHaveData && !mayRestore && !hasRemoteData && copiesOfSources(copies, sources).length === 0;
}

/**
 * Returns the service in the form in which the next wave checks its health. In a fresh stack, a dependency with a
 * readiness check has no monitor period, so it counts as healthy as soon as that check passes.
 */
export function asDependency(service: ServiceView, stack: StackSituation, record: StackRecord): ServiceView {
  const { desired } = stack;
  const isChecked = desired.services.some(({ name, hasReadinessCheck }) => name === service.name && hasReadinessCheck);
  return attemptOf(stack, record)?.isFresh && isChecked && service.deployment
    ? { ...service, deployment: { ...service.deployment, monitorMs: 0 } }
    : service;
}
