import { withDetails } from '../../../../model/diagnosis.ts';
import type { ObservedStack } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { confirmedOf } from '../../confirmation.ts';
import type { Situation } from '../../situation.ts';
import { emptyRecord } from '../deployment/progress.ts';
import { isSameImage } from '../diff/comparison.ts';
import type { StackPlan } from '../stack-plan.ts';

/**
 * Plans the stack with `evaluate`, and saves the operator's confirmations in the stack's record. The next write of the
 * cluster's record consumes a confirmation, and a deployment takes many writes. So the stack's record retains what was
 * confirmed, for any hold, until its files are healthy or change.
 */
export function withConfirmations(
  observed: ObservedStack,
  situation: Situation,
  evaluate: (situation: Situation) => StackPlan,
): StackPlan {
  const plan = evaluate(situation);
  if (!observed.desired?.ok || plan.nextRecord === null) return plan;
  const { record } = situation;
  const { hash } = observed.desired.value;
  const recorded = record.deployments?.[observed.name];
  const requests = record.intents.filter(({ kind }) => kind === 'confirm-change');
  // Planning again without the confirmations shows which hold they have cleared.
  const intents = record.intents.filter((intent) => !requests.includes(intent));
  const {
    change,
    alternativeChange,
    covers = [],
  } = requests.length > 0 ? evaluate({ ...situation, record: { ...record, intents } }) : plan;
  // The choice about a major version starts an operation, which has its own record, and must not start twice.
  const granted =
    change && !alternativeChange && requests.some((request) => request.change === change) ? [change, ...covers] : [];
  const allowed = plan.state === 'Healthy' ? [] : [...new Set([...confirmedOf(observed, situation), ...granted])];
  const base = plan.nextRecord ?? recorded ?? (allowed.length > 0 ? emptyRecord(situation) : undefined);
  if (!base) return plan;
  const { allowed: _, allowedFor: __, wasRolledBack: ___, ...rest } = base;
  const isPending = !rest.rollback && rest.hash !== hash && rest.attempt?.hash !== hash;
  const wasRolledBack = isPending && (recorded?.rollback?.isStarted ?? recorded?.wasRolledBack);
  const nextRecord: StackRecord = {
    ...rest,
    ...(allowed.length > 0 && { allowed, allowedFor: hash }),
    ...(wasRolledBack && { wasRolledBack }),
  };
  const isUnchanged = !plan.nextRecord && !(base.allowed ?? nextRecord.allowed ?? base.wasRolledBack);
  const described = wasRolledBack && plan.change ? withEndOfRollback(plan, observed, situation) : plan;
  return isUnchanged ? described : { ...described, nextRecord };
}

/**
 * Adds to a hold's message that confirming it also ends the stack's rollback, and which images that deploys. Any edit
 * ends a rollback, even one that has nothing to do with the version that was rolled back.
 */
function withEndOfRollback(plan: StackPlan, { desired }: ObservedStack, { swarm }: Situation): StackPlan {
  const images = (desired?.ok ? desired.value.services : []).flatMap(({ name, image }) => {
    const live = swarm?.services.find((service) => service.name === name);
    return image && live?.image && !isSameImage(image, live.image) ? `${image} for ${name}` : [];
  });
  const effect = `also ends the rollback${images.length > 0 ? `, and deploys ${images.join(', ')}` : ''}`;
  const dataHold = plan.dataHold && { ...plan.dataHold, outcome: `${plan.dataHold.outcome}; that ${effect}` };
  return { ...withDetails(plan, `confirming ${effect}`), ...(dataHold && { dataHold }) };
}
