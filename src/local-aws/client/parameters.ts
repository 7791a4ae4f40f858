import { badInput } from '../../base/exit.ts';
import { nearest } from '../../model/cluster-spec/suggest.ts';
import { unsupportedTypesIn } from './launch-rules.ts';
import type { ParameterInput, TemplateParameter } from './region.ts';

type Values = ReadonlyMap<string, string>;

/** Parses `NAME=VALUE` pairs, as `aws cloudformation deploy` accepts them. */
export function readPairs(pairs: readonly string[]): Values {
  const values = new Map<string, string>();
  for (const pair of pairs) {
    const [, name = '', value = ''] = /^([A-Za-z0-9]+)=(.*)$/s.exec(pair) ?? [];
    // The value may be a secret.
    if (name === '')
      throw badInput(`${pair.replace(/[=:\s].*/s, '=…')} is not NAME=VALUE (a name has only letters and digits)`);
    values.set(name, value);
  }
  return values;
}

/**
 * Builds the parameters to send for a template. A parameter that is not given keeps the stack's current value.
 *
 * @param current the stack's current parameters
 * @param types the template's resource types. Unsupported ones are reported along with parameter errors, since they
 *   would fail next
 */
export function chooseParameters(
  declared: readonly TemplateParameter[],
  provided: Values,
  current: readonly { readonly ParameterKey: string }[],
  types: readonly string[],
): readonly ParameterInput[] {
  const currentKeys = new Set(current.map(({ ParameterKey }) => ParameterKey));
  const names = declared.map(({ ParameterKey }) => ParameterKey);
  const unknown = [...provided.keys()].filter((name) => !names.includes(name));
  const missing = declared.filter(
    ({ ParameterKey: name, DefaultValue }) =>
      !provided.has(name) && !currentKeys.has(name) && DefaultValue === undefined,
  );
  const errors = [
    ...unknown.map((name) => {
      const suggestion = nearest(name, names);
      const hint = suggestion === null ? `allowed: ${names.join(', ') || 'none'}` : `did you mean ${suggestion}?`;
      return `The template has no parameter ${name} (${hint}).`;
    }),
    ...(missing.length > 0 ? ['These parameters need a value. Add NAME=VALUE for each:'] : []),
    ...missing.map(({ ParameterKey, Description = '' }) => `  ${ParameterKey}${Description && `  ${Description}`}`),
  ];
  const unsupported = unsupportedTypesIn(types);
  const typeErrors =
    unsupported.length > 0
      ? [`In addition, these resource types are not supported here: ${unsupported.join(', ')}`]
      : [];
  if (errors.length > 0) throw badInput([...errors, ...typeErrors].join('\n'));
  return parameterInputs(names, provided, currentKeys);
}

/** A parameter that is not provided keeps its current value, or else gets its default. */
export function parameterInputs(
  names: readonly string[],
  provided: Values,
  currentKeys: ReadonlySet<string>,
): readonly ParameterInput[] {
  return names.flatMap((ParameterKey): ParameterInput | [] => {
    const ParameterValue = provided.get(ParameterKey);
    if (ParameterValue !== undefined) return { ParameterKey, ParameterValue };
    return currentKeys.has(ParameterKey) ? { ParameterKey, UsePreviousValue: 'true' } : [];
  });
}
