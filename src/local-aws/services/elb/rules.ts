import { type Json, type JsonMap, listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';

export const RULE = 'AWS::ElasticLoadBalancingV2::ListenerRule';

/** A fixed response from the load balancer itself. */
export interface FixedResponse {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Patterns with `*` and `?` wildcards, one of which must match. An empty list matches every request. */
export interface RuleCondition {
  readonly hosts: readonly string[];
  readonly paths: readonly string[];
}

/** An Application Load Balancer rule, which overrides the listener's default actions for matching requests. */
interface Rule extends RuleCondition {
  readonly actions: readonly Json[];
}

/** The supported condition fields, each with the newer property that holds its values. */
const CONFIGS = { 'host-header': 'HostHeaderConfig', 'path-pattern': 'PathPatternConfig' } as const;

/** A listener's rules in priority order. A rule with an unsupported condition matches no request. */
export const rulesOf = (listener: string, resources: readonly StackResource[]): readonly Rule[] =>
  resources
    .filter(({ type, stage }) => type === RULE && stage !== 'deleting')
    .map(({ definition }) => definition.properties)
    .filter((rule) => textAt(rule, 'ListenerArn') === listener && unsupportedConditions(rule).length === 0)
    .sort((a, b) => Number(textAt(a, 'Priority')) - Number(textAt(b, 'Priority')))
    .map((rule) => ({
      hosts: patternsIn(rule, 'host-header'),
      paths: patternsIn(rule, 'path-pattern'),
      actions: listAt(rule, 'Actions'),
    }));

const patternsIn = (rule: JsonMap, field: keyof typeof CONFIGS): readonly string[] =>
  listAt(rule, 'Conditions')
    .filter((condition) => textAt(condition, 'Field') === field)
    .flatMap((condition) => [...listAt(condition, 'Values'), ...listAt(condition, CONFIGS[field], 'Values')])
    .map(String);

export const unsupportedConditions = (rule: JsonMap): readonly string[] =>
  listAt(rule, 'Conditions').flatMap((condition) => {
    const field = textAt(condition, 'Field');
    if (!Object.hasOwn(CONFIGS, field)) return [field];
    return JSON.stringify(condition).includes('"RegexValues"') ? [`${field} with RegexValues`] : [];
  });

export const unsupportedActions = (actions: readonly Json[]): readonly string[] =>
  actions.map((action) => textAt(action, 'Type')).filter((type) => type !== 'forward' && type !== 'fixed-response');

export function fixedResponseIn(actions: readonly Json[]): FixedResponse | undefined {
  const fixed = actions.find((action) => textAt(action, 'Type') === 'fixed-response');
  if (fixed === undefined) return undefined;
  const field = (key: string): string => textAt(fixed, 'FixedResponseConfig', key);
  return {
    status: Number(field('StatusCode')),
    type: field('ContentType') || 'text/plain',
    body: field('MessageBody'),
  };
}
