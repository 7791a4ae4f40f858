/** The `image` of a compose service as written, which may refer to variables. Pure. */

type Values = Readonly<Record<string, string>>;

export interface VariableReference {
  readonly name: string;
  /** The offsets of the whole reference in the template. */
  readonly start: number;
  readonly end: number;
  /** The text after `:-` or `-`. Null if the reference has no default. */
  readonly fallback: string | null;
  /** True for `:-`, with which an empty value counts as unset. */
  readonly ignoresEmpty: boolean;
}

const REFERENCE = /\$\$|\$(?:([_a-z]\w*)|\{([_a-z]\w*)(?:(:?)([-?])((?:[^{}]|\{[^{}]*\})*))?\})/gi;

export const referencesIn = (template: string): readonly VariableReference[] =>
  [...template.matchAll(REFERENCE)].flatMap(({ 0: whole, 1: bare, 2: braced, 3: colon, 4: sign, 5: word, index }) => {
    const name = bare ?? braced;
    const fallback = sign === '-' ? (word ?? '') : null;
    return name ? [{ name, start: index, end: index + whole.length, fallback, ignoresEmpty: colon === ':' }] : [];
  });

export function interpolate(template: string, values: Values): string {
  return referencesIn(template).reduceRight((text, { name, start, end, fallback, ignoresEmpty }) => {
    const value = values[name];
    const isUnset = value === undefined || (ignoresEmpty && value === '');
    return text.slice(0, start) + (isUnset ? interpolate(fallback ?? '', values) : value) + text.slice(end);
  }, template);
}

/**
 * Finds one variable whose new value makes the template yield `image`, trying the last one first, which is usually the
 * tag. Null if changing one variable is not enough.
 */
export function solveFor(
  template: string,
  values: Values,
  image: string,
): { readonly reference: VariableReference; readonly value: string } | null {
  for (const reference of referencesIn(template).toReversed()) {
    const before = interpolate(template.slice(0, reference.start), values);
    const after = interpolate(template.slice(reference.end), values);
    const value = image.slice(before.length, image.length - after.length);
    const isSolved = value !== '' && interpolate(template, { ...values, [reference.name]: value }) === image;
    if (isSolved) return { reference, value };
  }
  return null;
}

/** Replaces the default of a reference that has one. */
export const withFallback = (template: string, { end, fallback }: VariableReference, value: string): string =>
  template.slice(0, end - 1 - (fallback ?? '').length) + value + template.slice(end - 1);

/** The image without its tag and digest. */
export const repositoryOf = (image: string): string => image.replace(/(:\w[\w.-]*)?(@.*)?$/, '');

/**
 * Rewrites the literal text after the last variable so that the template yields `image`, as in
 * `${REGISTRY}/shop/web:1.4.2`. Null if the variables' values are not part of `image` in the same role.
 */
export function withLiteralEnd(template: string, values: Values, image: string): string | null {
  const head = template.slice(0, referencesIn(template).at(-1)?.end);
  const [oldEnd, prefix] = [template.slice(head.length), interpolate(head, values)];
  const newEnd = image.slice(prefix.length);
  const isSameRepository = repositoryOf(image) === repositoryOf(prefix + oldEnd);
  const keepsRole = oldEnd !== '' && oldEnd[0] === newEnd[0] && (prefix !== '' || isSameRepository);
  return keepsRole && interpolate(head + newEnd, values) === image ? head + newEnd : null;
}
