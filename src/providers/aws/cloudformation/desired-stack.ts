import { HIDDEN, SECRET_PARAMETERS } from '../../../model/cloudformation/secret-parameters.ts';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import { withoutUrlSecrets } from '../../../model/spec-changes.ts';
import { digestTag } from '../names.ts';
import type { DescribedStack } from './stacks.ts';

export interface DesiredStack {
  readonly name: string;
  /**
   * The template to create the stack from. The stack retains it permanently, even if a later skep release ships
   * another.
   */
  readonly template: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** Keyed digests of the secret parameters, also stored in the stack's tags. Undefined if there are none. */
  readonly digests?: Readonly<Record<string, string>>;
  /** The stack has secret values that skep could not read. */
  readonly isUnread?: boolean;
  readonly tags: Readonly<Record<string, string>>;
  /** Why the stack cannot match the cluster spec. Null or undefined if it can. */
  readonly fault?: string | null;
  /** Preserves failed resources for debugging. By default, CloudFormation rolls them back. */
  readonly keepsFailure?: boolean;
  /** Set for a custom template, which skep resends whenever it changes. */
  readonly customTemplate?: CustomTemplate;
}

interface CustomTemplate {
  /** The URL that CloudFormation fetches the template from. Null to send the template inline. */
  readonly url: string | null;
  /** The S3 object to upload the template to, which `url` points at. Null if no upload is needed. */
  readonly stored: { readonly bucket: string; readonly key: string } | null;
}

/**
 * Whether a stack parameter has its desired value, as far as skep can tell. A masked value is compared by the digest of
 * the value that CloudFormation last accepted.
 */
export function isAsDesired(stack: DescribedStack, { parameters, digests = {} }: DesiredStack, key: string): boolean {
  const actual = stack.parameters[key];
  const digest = digests[key];
  if (digest === undefined) return actual === parameters[key];
  return stack.tags[digestTag(key)] === digest && (actual === HIDDEN || actual === parameters[key]);
}

/** Describes how a stack differs from its desired state. Ignores parameters that the stack's current template lacks. */
export function differencesFrom(stack: DescribedStack, desired: DesiredStack): readonly string[] {
  const { parameters, digests = {} } = desired;
  const sourced = Object.keys(digests).filter((key) => key in stack.parameters);
  const without = (values: Readonly<Record<string, string>>, keys: readonly string[]) =>
    Object.fromEntries(Object.entries(values).filter(([key]) => !keys.includes(key)));
  const tags = without(desired.tags, Object.keys(digests).map(digestTag));
  const different = (
    kind: string,
    actual: Readonly<Record<string, string>>,
    expected: Readonly<Record<string, string>>,
  ) =>
    Object.entries(actual)
      .filter(([key, value]) => key in expected && expected[key] !== value && value !== HIDDEN)
      .map(([key, value]) =>
        SECRET_PARAMETERS.includes(key)
          ? `${stack.name}: ${kind} ${key} differs from the declared value`
          : `${stack.name}: ${kind} ${key} is ${withoutUrlSecrets(value || 'empty')}, declared ${withoutUrlSecrets(expected[key] || 'empty')}`,
      );
  const missing = Object.keys(tags).filter((key) => !(key in stack.tags));
  const surplus = Object.keys(stack.tags).filter((key) => !(key in desired.tags) && !key.startsWith('aws:'));
  return [
    ...different('parameter', without(stack.parameters, sourced), parameters),
    ...sourced
      .filter((key) => !isAsDesired(stack, desired, key))
      .map((key) => `${stack.name}: parameter ${key} does not match its source`),
    ...different('tag', stack.tags, tags),
    ...missing.map((key) => `${stack.name}: tag ${key} is missing`),
    ...surplus.map((key) => `${stack.name}: tag ${key} is not declared`),
  ];
}

/**
 * Returns a deterministic name for the change that brings `stack` to its desired state. CloudFormation stores it as the
 * change set name and on every resulting event.
 */
export function changeName({ parameters, digests = {}, tags }: DesiredStack, stack: DescribedStack | null): string {
  // Exclude secret values, which could be guessed from the hash.
  const hidden = Object.fromEntries(
    Object.keys(digests).flatMap((key) => (stack?.parameters[key] ? [[key, HIDDEN]] : [])),
  );
  const from = stack ? { parameters: { ...stack.parameters, ...hidden }, tags: stack.tags } : null;
  return `skep-${sha256(canonicalJson({ parameters: { ...parameters, ...digests }, tags, from })).slice(0, 20)}`;
}
