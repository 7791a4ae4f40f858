import { lookupIn, type Reference, referencesIn, substitute } from '../../compose/variables.ts';
import { splitImage } from '../../model/image-reference.ts';

/** The `image` of a compose service as written, which may refer to variables. Pure. */

type Values = Readonly<Record<string, string>>;

export const interpolate = (template: string, values: Values): string =>
  substitute(template, { lookup: lookupIn(values) });

/**
 * Finds one variable whose new value makes the template yield `image`, trying the last one first, which is usually the
 * tag. Null if changing one variable is not enough.
 */
export function solveFor(
  template: string,
  values: Values,
  image: string,
): { readonly reference: Reference; readonly variable: string; readonly value: string } | null {
  for (const reference of referencesIn(template).toReversed()) {
    const { name: variable } = reference;
    if (variable === undefined) continue;
    const before = interpolate(template.slice(0, reference.start), values);
    const after = interpolate(template.slice(reference.end), values);
    const value = image.slice(before.length, image.length - after.length);
    const isSolved = value !== '' && interpolate(template, { ...values, [variable]: value }) === image;
    if (isSolved) return { reference, variable, value };
  }
  return null;
}

/** Replaces the default of a reference that has one. */
export const withFallback = (template: string, { end, operand }: Reference, value: string): string =>
  template.slice(0, end - 1 - operand.length) + value + template.slice(end - 1);

/**
 * Rewrites the literal text after the last variable so that the template yields `image`, as in
 * `${REGISTRY}/shop/web:1.4.2`. Null if the variables' values are not part of `image` in the same role.
 */
export function withLiteralEnd(template: string, values: Values, image: string): string | null {
  const head = template.slice(0, referencesIn(template).at(-1)?.end);
  const oldEnd = template.slice(head.length);
  const prefix = interpolate(head, values);
  const newEnd = image.slice(prefix.length);
  const isSameRepository = splitImage(image).name === splitImage(prefix + oldEnd).name;
  const keepsRole = oldEnd !== '' && oldEnd[0] === newEnd[0] && (prefix !== '' || isSameRepository);
  return keepsRole && interpolate(head + newEnd, values) === image ? head + newEnd : null;
}
