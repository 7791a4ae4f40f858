import { SKEP } from '../../../model/commands.ts';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import type { DesiredService } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { confirmation } from '../confirmation.ts';
import { changedFields, ONLY_VALUES_CHANGED } from './changed-fields.ts';
import type { StackPlan, StackSituation } from './verdict.ts';

/** Any change to a stack's files ends its rollback. That must not bring back a version that is known to fail. */

/** The service as its compose files write it, with its image, but without the values of other variables. */
const definitionOf = ({ hash, image, fields }: DesiredService): string =>
  fields ? sha256(canonicalJson([image ?? null, fields])).slice(0, 12) : hash;

/** A variable that several services share may change for another reason. It may be the correction if nothing else had changed. */
function hasFailed(service: DesiredService, live: ServiceView | undefined, { failedVersions }: StackRecord): boolean {
  const failed = failedVersions?.[service.name];
  if (!failed || live?.labels[LABEL.deployed] === service.hash) return false;
  if (failed.hash === service.hash) return true;
  const changed = live ? changedFields(live, service) : null;
  return failed.definition === definitionOf(service) && changed !== ONLY_VALUES_CHANGED;
}

/** Notes the services that have failed in the deployment that is being rolled back. */
export function withFailedVersions({ desired }: StackSituation, record: StackRecord): StackRecord {
  const { hash, services = {} } = record.deployment ?? {};
  const failed = desired.services.filter(({ name }) => hash === desired.hash && services[name]?.failure);
  if (failed.length === 0) return record;
  const versions = Object.fromEntries(
    failed.map((service) => [service.name, { hash: service.hash, definition: definitionOf(service) }]),
  );
  return { ...record, failedVersions: { ...record.failedVersions, ...versions } };
}

const approvalOf = ({ observed, desired, situation }: StackSituation) =>
  confirmation(situation, `deploy ${observed.name} ${desired.hash} although it has failed`);

/** Null if the files would deploy no such version, or an operator has confirmed them. */
export function failedVersionHold(stack: StackSituation, record: StackRecord): StackPlan | null {
  const names = stack.desired.services.flatMap((service) => {
    const live = stack.liveServices.find(({ name }) => name === service.name);
    return hasFailed(service, live, record) ? service.name : [];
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
