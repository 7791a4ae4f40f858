import { parameterInputs } from '../../local-aws/client/parameters.ts';
import type { ApiStack, ParameterInput, TemplateParameter } from '../../local-aws/client/region.ts';
import { parameterValuesOf, shownParametersOf } from '../../local-aws/client/stack-details.ts';
import { isSecretParameter } from '../../model/cloudformation/secret-parameters.ts';
import { withoutUrlSecrets } from '../../model/spec-changes.ts';

/** A template parameter in a form. It never holds a secret. */
export interface ParameterField {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  readonly isSecret: boolean;
  readonly value: string;
  /** Empty if the value is free text. */
  readonly choices: readonly string[];
  /** The value that applies if the field is left alone. Null if there is none. */
  readonly fallback: 'current' | 'default' | null;
  /** The user entered a secret, which a refused form cannot return. */
  readonly wasCleared?: boolean;
}

/** The prefix keeps parameters apart from the form's other fields. */
export const inputNameOf = ({ name }: ParameterField): string => `parameter-${name}`;

const hasUrlSecret = (value: string): boolean => withoutUrlSecrets(value) !== value;

/** @param stack the stack to update, or null to launch one */
export function fieldsOf(declared: readonly TemplateParameter[], stack: ApiStack | null): readonly ParameterField[] {
  const values = parameterValuesOf(stack ?? {});
  const shown = shownParametersOf(stack ?? {});
  return declared.map((parameter) => {
    const {
      ParameterKey: name,
      ParameterType: type = 'String',
      Description: description = '',
      DefaultValue,
    } = parameter;
    const isDeclaredSecret = parameter.NoEcho === true || isSecretParameter(name, undefined, []);
    // A template without `NoEcho` would reveal the secret that an earlier template hid.
    const current = shown.get(name) === null && !isDeclaredSecret ? undefined : values.get(name);
    const value = current ?? DefaultValue ?? '';
    const isSecret = isDeclaredSecret || hasUrlSecret(value);
    // The allowed values of a list apply to each of its items.
    const choices = isSecret || type.includes('List') ? [] : (parameter.ParameterConstraints?.AllowedValues ?? []);
    const fallback = current !== undefined ? 'current' : DefaultValue !== undefined ? 'default' : null;
    return { name, type, description, isSecret, value: isSecret ? '' : value, choices, fallback };
  });
}

/** Browsers send every line break as CRLF. */
const withLineFeeds = (text: string): string => text.replace(/\r\n?/g, '\n');

/** Undefined if the user left the field alone. */
function enteredValueOf(field: ParameterField, form: URLSearchParams): string | undefined {
  const text = form.get(inputNameOf(field));
  if (text === null) return undefined;
  const value = field.type === 'Number' ? text.trim() : withLineFeeds(text);
  // As in the AWS console, an empty field is a value for a string without a default.
  const isEmptyAValue = field.fallback === null && !field.isSecret && /^(String|CommaDelimitedList)$/.test(field.type);
  return value !== withLineFeeds(field.value) || isEmptyAValue ? value : undefined;
}

export function submittedParameters(
  fields: readonly ParameterField[],
  form: URLSearchParams,
): readonly ParameterInput[] {
  const entered = fields.flatMap((field) => {
    const value = enteredValueOf(field, form);
    return value === undefined ? [] : [[field.name, value] as const];
  });
  const currentKeys = fields.filter(({ fallback }) => fallback === 'current').map(({ name }) => name);
  return parameterInputs(
    fields.map(({ name }) => name),
    new Map(entered),
    new Set(currentKeys),
  );
}

/** A field of a refused form, with what the user entered unless that is a secret. */
export function refill(field: ParameterField, form: URLSearchParams): ParameterField {
  const value = enteredValueOf(field, form);
  if (value === undefined) return field;
  return field.isSecret || hasUrlSecret(value) ? { ...field, value: '', wasCleared: true } : { ...field, value };
}
