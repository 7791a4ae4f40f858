import { SKEP } from '../../../../model/commands.ts';
import { commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import { takeoverDigest } from '../../../../model/policy/takeover.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { confirmation } from '../../confirmation.ts';
import { takeoverRestartsOf, undeclaredServicesOf } from '../diff/differences.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';

/**
 * Whether skep may take over these existing services without asking again: `skep adopt` found that deploying these
 * files over them restarts no task, and the operator's agreement has not expired.
 */
export function isVerifiedTakeover({ desired, liveServices, situation: { record, now } }: StackSituation): boolean {
  const digest = takeoverDigest(desired.hash, liveServices);
  return record.intents.some(({ takeovers, until }) => takeovers?.includes(digest) && now < (until ?? 0));
}

/**
 * Holds the first deployment of a stack whose services were all deployed outside skep, because it may restart or remove
 * them. Null for any other stack, or once an operator has agreed with `skep confirm` or `skep adopt`.
 */
export function takeoverHold(stack: StackSituation, record: StackRecord | undefined): StackPlan | null {
  const { name } = stack.observed;
  const isUnmanaged = stack.liveServices.every(({ labels }) => labels[LABEL.deployed] === undefined);
  if (record || stack.liveServices.length === 0 || !isUnmanaged || isVerifiedTakeover(stack)) return null;
  const undeclared = undeclaredServicesOf(stack).map((service) => service.name);
  const removalSuffix =
    undeclared.length > 0 ? ` and removes ${undeclared.join(', ')}, which the compose files do not declare` : '';
  const restarts = takeoverRestartsOf(stack);
  const restartSuffix =
    restarts.length > 0 ? `${undeclared.length > 0 ? ',' : ''} and restarts ${restarts.join(', ')}` : '';
  const approval = confirmation(stack.situation, [`take over ${name}`, ...undeclared].join(' '));
  const reason = `stack ${name} has existing services that skep did not deploy`;
  const confirm = commandStep(
    '',
    SKEP.confirm(stack.situation.record.cluster, approval.change),
    ` lets skep deploy over them${removalSuffix}${restartSuffix}`,
  );
  return approval.isConfirmed ? null : { state: 'Held', ...diagnosed(reason, confirm), change: approval.change };
}
