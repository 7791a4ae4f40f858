import { SKEP } from '../../../../model/commands.ts';
import { commandStep } from '../../../../model/diagnosis.ts';
import { canonicalJson, sha256 } from '../../../../model/hash.ts';
import type { DesiredService } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { confirmation } from '../../confirmation.ts';
import { changedFields, ONLY_VALUES_CHANGED } from '../diff/changed-fields.ts';
import { declaredImage } from '../diff/comparison.ts';
import { withdrawalOf } from '../health/old-tasks.ts';
import { type StackPlan, type StackSituation, servicesBehind } from '../stack-plan.ts';

/**
 * Any change to a stack's files ends its rollback. That must not bring back a version that is known to fail, so the
 * record lists those versions. A suspect is a service that was blamed only because an HTTP check failed, which any of
 * the changed services may have caused.
 */

/** A hash of the service as its compose files write it, with its image, but without the values of other variables. */
const definitionOf = (service: DesiredService, stack: StackSituation): string =>
  service.fields ? sha256(canonicalJson([declaredImage(service, stack), service.fields])).slice(0, 12) : service.hash;

/**
 * Whether deploying the service would bring back a version that has failed. New variable values alone do not make it
 * another version, because a shared variable may change for another reason. They count as a correction only if they are
 * all that differs from the live service.
 */
function isFailedVersion(service: DesiredService, stack: StackSituation, { failedVersions }: StackRecord): boolean {
  const failed = failedVersions?.[service.name];
  const live = stack.liveServices.find(({ name }) => name === service.name);
  if (!failed || failed.inputs || live?.labels[LABEL.deployed] === service.hash) return false;
  if (failed.hash === service.hash) return true;
  const changed = live ? changedFields(live, service) : null;
  return failed.definition === definitionOf(service, stack) && changed !== ONLY_VALUES_CHANGED;
}

/**
 * Whether the files change or remove one of the suspects. That counts as an attempt to fix the failed check, so the
 * other suspects may be deployed again too.
 */
const correctsSuspect = (stack: StackSituation, record: StackRecord): boolean =>
  Object.entries(record.failedVersions ?? {}).some(([name, { isSuspect, hash, definition }]) => {
    const service = stack.desired.services.find((declared) => declared.name === name);
    if (!isSuspect || service?.hash === hash) return false;
    if (!service || definitionOf(service, stack) !== definition) return true;
    // A job is not rolled back, so `isFailedVersion` cannot tell whether its definition had changed.
    return !service.isOneShot && !isFailedVersion(service, stack, record);
  });

/**
 * Records the versions that have failed in the deployment that is being rolled back, so that `failedVersionHold` can
 * block their return. Omits a service that skep has already returned to its previous version: new files may retry it.
 * If a failed service is behind a route, also omits the suspects that are not.
 */
export function withFailedVersions(stack: StackSituation, record: StackRecord): StackRecord {
  const { declared, desired } = stack;
  const { hash, services = {} } = record.deployment ?? {};
  const withdrawn = stack.liveServices.flatMap((one) => (withdrawalOf(one, stack, record.deployment) ? one.name : []));
  const failed = desired.services.filter(
    ({ name }) => hash === desired.hash && services[name]?.failure && !withdrawn.includes(name),
  );
  if (failed.length === 0) return record;
  // A failed check counts against every changed service, but those behind a route are the likely cause.
  const routed = (declared.routes ?? []).flatMap((route) => servicesBehind(route, stack));
  const isAnyRouted = failed.some(({ name, isOneShot }) => routed.includes(name) && !isOneShot);
  const versions = failed.flatMap((service) => {
    const isSuspect = services[service.name]?.failure?.reason === 'CheckFailed';
    if (isSuspect && isAnyRouted && !routed.includes(service.name)) return [];
    const version = { hash: service.hash, definition: definitionOf(service, stack), ...(isSuspect && { isSuspect }) };
    return [[service.name, version] as const];
  });
  return { ...record, failedVersions: { ...record.failedVersions, ...Object.fromEntries(versions) } };
}

const approvalOf = ({ observed, desired, situation }: StackSituation) =>
  confirmation(situation, `deploy ${observed.name} ${desired.hash} although it has failed`);

/**
 * Holds a deployment that would bring back a version that failed and was rolled back. Null if the files would deploy no
 * such version, or an operator has confirmed them.
 */
export function failedVersionHold(stack: StackSituation, record: StackRecord): StackPlan | null {
  const isCleared = (name: string) => record.failedVersions?.[name]?.isSuspect && correctsSuspect(stack, record);
  const names = stack.desired.services.flatMap((service) =>
    isFailedVersion(service, stack, record) && !isCleared(service.name) ? service.name : [],
  );
  if (names.length === 0) return null;
  const { change, isConfirmed } = approvalOf(stack);
  const cause = `the files still have the version of ${names.join(', ')} that failed and was rolled back`;
  const nextSteps = [
    commandStep(
      'correct or revert that version, or run ',
      SKEP.confirm(stack.situation.record.cluster, change),
      ' to deploy it anyway',
    ),
  ];
  return isConfirmed ? null : { state: 'Held', cause, details: ['no service was changed'], nextSteps, change };
}

/**
 * Drops the record's list of failed versions once a deployment has left its check phase. An operator's confirmation
 * drops it at once, because the confirmation is consumed on use and the hold would otherwise return.
 */
export function withoutSettledVersions(stack: StackSituation, record: StackRecord): StackRecord {
  const { failedVersions, ...rest } = record;
  return failedVersions && record.deployment?.phase === 'check' && !approvalOf(stack).isConfirmed ? record : rest;
}
