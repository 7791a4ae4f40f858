import type { StackEvent } from '@aws-sdk/client-cloudformation';
import { lastOperationIn } from '../../../model/cloudformation/first-failure.ts';
import { HIDDEN, isSecretParameter, maskSecrets, secretsIn } from '../../../model/cloudformation/secret-parameters.ts';
import type { ResourceState, StackParameter } from '../../../model/cloudformation/stack-details.ts';
import { readTemplate } from '../../../model/cloudformation/template.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { withoutUrlSecrets } from '../../../model/spec-changes.ts';
import { changeName, type DesiredStack, isAsDesired } from '../cloudformation/desired-stack.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { baseStack, digestTag, TAG } from '../names.ts';
import { redactStackMessage } from '../own-template/redact.ts';

const HIDDEN_REASON = 'The reason is hidden, because it may contain a secret parameter. The AWS console shows it.';

const tagKeysOf = (stack: DescribedStack, desired: DesiredStack | null): readonly string[] =>
  Object.keys({ ...stack.tags, ...desired?.tags });

/** A stack's parameters with their declared values. Like `differencesFrom`, ignores those that its template lacks. */
export function comparedParametersOf(stack: DescribedStack, desired: DesiredStack | null): readonly StackParameter[] {
  const tags = tagKeysOf(stack, desired);
  return Object.entries(stack.parameters).map(([name, observed]) => {
    const shown = (value: string) => (isSecretParameter(name, observed, tags) ? null : withoutUrlSecrets(value));
    const declared = desired?.parameters[name];
    if (desired === null || declared === undefined) return { name, observed: shown(observed) };
    const isComparable = observed !== HIDDEN || desired.digests?.[name] !== undefined;
    return {
      name,
      observed: shown(observed),
      declared: shown(declared),
      differs: isComparable && !isAsDesired(stack, desired, name),
    };
  });
}

/**
 * Removes secrets from what AWS says about a stack. skep knows only the current ones, so it hides any text that could
 * quote others.
 *
 * @param events newest first
 */
export function stackRedactorOf(stack: DescribedStack, desired: DesiredStack | null, events: readonly StackEvent[]) {
  const tags = tagKeysOf(stack, desired);
  const masked = maskedValuesOf(stack, desired);
  const isAnyUnknown = masked.includes(undefined);
  const secrets = [
    ...masked.filter((value) => value !== undefined),
    ...secretsIn(stack.parameters, tags),
    ...secretsIn(desired?.parameters ?? {}, tags),
  ];
  // An earlier version of a custom template may have had a secret, of which neither the stack nor the spec has a trace.
  const isCustom = TAG.template in stack.tags && stack.name === baseStack(stack.tags[TAG.cluster] as ClusterName);
  const mayHaveHadSecrets = isCustom || secrets.length > 0;
  const currentReasons = new Set(currentEventsOf(stack, desired, events).map((event) => event.ResourceStatusReason));
  const mayQuoteSecret = (text: string): boolean => isAnyUnknown || redactStackMessage(text, desired, stack) !== text;
  const clean = (text: string): string => withoutUrlSecrets(maskSecrets(text, secrets));
  const value = (text: string): string => text && (mayQuoteSecret(text) ? HIDDEN : clean(text));

  function reasonOf({ reason, status }: ResourceState): string {
    const isSafe = !mayQuoteSecret(reason) && (!mayHaveHadSecrets || currentReasons.has(reason));
    if (isSafe || reason === '') return clean(reason);
    return /_FAILED$|ROLLBACK_IN_PROGRESS$/.test(status) ? HIDDEN_REASON : '';
  }

  return {
    value,
    state: (state: ResourceState): ResourceState => ({
      ...state,
      physicalId: value(state.physicalId),
      reason: reasonOf(state),
    }),
  };
}

/** The values that CloudFormation masks, or that came from a file or variable. Undefined for one that skep does not know. */
function maskedValuesOf(
  { parameters, tags }: DescribedStack,
  desired: DesiredStack | null,
): readonly (string | undefined)[] {
  return Object.entries(parameters).flatMap(([name, observed]) => {
    if (digestTag(name) in tags) return [desired?.digests?.[name] && desired.parameters[name]];
    return observed === HIDDEN ? [desired?.parameters[name] ?? defaultOf(name, desired)] : [];
  });
}

function defaultOf(name: string, desired: DesiredStack | null): string | undefined {
  try {
    return readTemplate(desired?.template ?? '').Parameters?.[name]?.Default?.toString();
  } catch {
    return undefined;
  }
}

/** The events of the last operation, unless that was an update to values which neither the stack nor the spec has now. */
function currentEventsOf(
  stack: DescribedStack,
  desired: DesiredStack | null,
  events: readonly StackEvent[],
): readonly StackEvent[] {
  const last = lastOperationIn(events, stack.id);
  if (!stack.status.startsWith('UPDATE_ROLLBACK')) return last;
  const change = desired && changeName(desired, stack);
  return change && last.some(({ ClientRequestToken }) => ClientRequestToken?.includes(change)) ? last : [];
}
