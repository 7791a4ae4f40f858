import { SKEP } from '../../../model/commands.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { confirmation } from '../confirmation.ts';
import type { StackPlan, StackSituation } from './verdict.ts';

/** Any change to a stack's files ends its rollback. That must not bring back a version that is known to fail. */

/** Notes the services that have failed in the deployment that is being rolled back. */
export function withFailedVersions({ desired }: StackSituation, record: StackRecord): StackRecord {
  const { hash, services = {} } = record.deployment ?? {};
  const failed = desired.services.filter(({ name }) => hash === desired.hash && services[name]?.failure);
  if (failed.length === 0) return record;
  const versions = Object.fromEntries(failed.map((service) => [service.name, service.hash]));
  return { ...record, failedVersions: { ...record.failedVersions, ...versions } };
}

const approvalOf = ({ observed, desired, situation }: StackSituation) =>
  confirmation(situation, `deploy ${observed.name} ${desired.hash} although it has failed`);

/** Null if the files would deploy no such version, or an operator has confirmed them. */
export function failedVersionHold(stack: StackSituation, { failedVersions = {} }: StackRecord): StackPlan | null {
  const names = stack.desired.services.flatMap(({ name, hash }) => {
    const isRunning = stack.liveServices.some((live) => live.name === name && live.labels[LABEL.deployed] === hash);
    return failedVersions[name] === hash && !isRunning ? name : [];
  });
  if (names.length === 0) return null;
  const { change, isConfirmed } = approvalOf(stack);
  const because = `the files still have the version of ${names.join(', ')} that failed and was rolled back; no service was changed; correct or revert that version, or run ${SKEP.confirm('NAME', change)} to deploy it anyway`;
  return isConfirmed ? null : { state: 'Held', because, change };
}

/** The failed versions matter until other files start to deploy. A confirmation is consumed on use, so it ends them too. */
export function withoutSettledVersions(stack: StackSituation, record: StackRecord): StackRecord {
  const { failedVersions, ...rest } = record;
  return failedVersions && record.deployment?.phase === 'check' && !approvalOf(stack).isConfirmed ? record : rest;
}
