import { readJavaPattern } from './java-pattern.ts';
import type { Json } from './json.ts';
import type { ParsedTemplate } from './template-schema.ts';

type Parameter = NonNullable<ParsedTemplate['Parameters']>[string];

/** For these types, the given value names a Parameter Store entry that holds the effective value. */
const SSM_PARAMETER_TYPE = /^AWS::SSM::Parameter::Value<(.*)>$/;

/** AWS's public parameters name images, which the emulator maps to Docker images anyway. */
const isImage = (text: string, type: string): boolean =>
  type === 'AWS::EC2::Image::Id' || text.startsWith('/aws/service/');

interface BindOptions {
  /** Keyed by name. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The parameter store. */
  readonly stored: Pick<ReadonlyMap<string, string>, 'get'>;
  /** Whether a parameter is referenced outside `Rules`. CDK templates have a parameter that only `Rules` reads. */
  isUsed(name: string): boolean;
  reportError(message: string): void;
  /** Reports a difference from the behavior on AWS. */
  warn(message: string): void;
}

/** Resolves and validates the values of a template's parameters. */
export function bindParameters(
  parameters: Readonly<Record<string, Parameter>>,
  { parameters: givenValues, stored: store, isUsed, reportError, warn }: BindOptions,
): ReadonlyMap<string, Json> {
  const names = Object.keys(parameters).join(', ') || 'none';
  for (const name of givenValues.keys())
    if (!Object.hasOwn(parameters, name)) reportError(`unknown parameter ${name} (allowed: ${names})`);
  const bound = new Map<string, Json>();
  for (const [name, parameter] of Object.entries(parameters)) {
    const rawValue = givenValues.get(name) ?? parameter.Default;
    const ssmType = SSM_PARAMETER_TYPE.exec(parameter.Type)?.[1];
    const storedValue = ssmType === undefined || rawValue === undefined ? undefined : store.get(rawValue);
    const text = storedValue ?? rawValue;
    if (text === undefined) reportError(`parameter ${name} needs a value`);
    else if (ssmType !== undefined && !isImage(text, ssmType) && storedValue === undefined && isUsed(name)) {
      // The given value may be a secret.
      const displayName = givenValues.has(name) ? 'parameter of that name' : text;
      const reason = `the local parameter store has no ${displayName}`;
      if (givenValues.has(name) && !isStoredParameterName(text, ssmType))
        warn(`Parameter ${name} is used literally, because ${reason}`);
      else reportError(`parameter ${name}: ${reason}. Create it with aws ssm put-parameter, or pass the value itself`);
    }
    const isListType = /^(List<|CommaDelimitedList$)/.test(ssmType ?? parameter.Type);
    const values = isListType ? (text ?? '').split(',').map((entry) => entry.trim()) : [text ?? ''];
    const violation =
      text !== undefined &&
      values.map((value) => constraintViolation(value, parameter, warn)).find((result) => result !== null);
    // The value may be a secret.
    if (violation) reportError(`parameter ${name} ${parameter.ConstraintDescription ?? violation}`);
    // Leave a missing value unresolved, like a resource reference, so that it causes no follow-on errors.
    bound.set(name, text === undefined ? { Ref: name } : isListType ? values : (values[0] ?? ''));
  }
  return bound;
}

/** Values of AWS-specific types, such as `vpc-0a1b…`, are never paths, so a path must name a stored parameter. */
const isStoredParameterName = (text: string, type: string): boolean => text.startsWith('/') && type.includes('AWS::');

function constraintViolation(value: string, parameter: Parameter, warn: BindOptions['warn']): string | null {
  const { AllowedValues, AllowedPattern, MinLength, MaxLength, MinValue, MaxValue } = parameter;
  if (AllowedValues && !AllowedValues.includes(value))
    return `is not one of the allowed values${parameter.NoEcho?.toLowerCase() === 'true' ? '' : `: ${AllowedValues.join(', ')}`}`;
  const pattern = AllowedPattern === undefined ? undefined : readJavaPattern(AllowedPattern);
  if (pattern === null) warn(`The pattern ${AllowedPattern} is not checked, because it uses Java-only syntax`);
  if (pattern?.test(value) === false) return `does not match ${AllowedPattern}`;
  if (value.length < Number(MinLength ?? 0)) return `has fewer than ${MinLength} characters`;
  if (value.length > Number(MaxLength ?? Number.POSITIVE_INFINITY)) return `has more than ${MaxLength} characters`;
  if (!/^(Number|List<Number>)$/.test(parameter.Type)) return null;
  if (value.trim() === '' || Number.isNaN(Number(value))) return 'is not a number';
  if (Number(value) < Number(MinValue ?? Number.NEGATIVE_INFINITY)) return `is less than ${MinValue}`;
  if (Number(value) > Number(MaxValue ?? Number.POSITIVE_INFINITY)) return `is more than ${MaxValue}`;
  return null;
}
