import { isList, isMap, type Json, type JsonMap, own } from './json.ts';

const LOOP = /^Fn::ForEach::/;

/** Values of loop identifiers, by name. */
type LoopBindings = Readonly<Record<string, string>>;

/**
 * Expands `Fn::ForEach` loops at any depth (Template Reference, "Fn::ForEach"). A loop over anything but a list or a
 * parameter is left unchanged.
 *
 * @param listOf returns the entries of a list parameter, or undefined if there is no such list
 */
export function expandLoops(value: Json, listOf: (parameter: string) => readonly string[] | undefined): Json {
  function expand(inner: Json, bound: LoopBindings): Json {
    if (typeof inner === 'string') return substituteIdentifiers(inner, bound);
    // Null is invalid, and is reported later.
    if (inner === null) return inner;
    if (isList(inner)) return inner.map((each) => expand(each, bound));
    const named = Object.keys(inner).length === 1 ? own(inner, 'Ref') : undefined;
    const known = typeof named === 'string' ? own(bound, named) : undefined;
    if (known !== undefined) return known;
    const entries = Object.entries(inner).flatMap(
      ([key, each]) =>
        (LOOP.test(key) ? repeat(each, bound) : null) ?? [
          [substituteIdentifiers(key, bound), expand(each, bound)] as const,
        ],
    );
    return Object.fromEntries(entries);
  }

  function repeat(loop: Json, bound: LoopBindings): readonly (readonly [string, Json])[] | null {
    const [identifier, collection, body] = isList(loop) ? loop : [];
    const values = collection === undefined ? null : valuesOf(expand(collection, bound));
    if (typeof identifier !== 'string' || values === null || !isMap(body)) return null;
    return values.flatMap((each) => Object.entries(expand(body, { ...bound, [identifier]: each }) as JsonMap));
  }

  function valuesOf(collection: Json): readonly string[] | null {
    if (isMap(collection)) return listOf(String(own(collection, 'Ref'))) ?? null;
    // A parameter inside a list expands to all of its entries.
    const all = isList(collection)
      ? collection.map((each) => (typeof each === 'string' ? [each] : valuesOf(each)))
      : [null];
    return all.every((each) => each !== null) ? all.flat() : null;
  }

  return expand(value, {});
}

/** `&{X}` strips everything but letters and digits, as logical names require. */
const substituteIdentifiers = (text: string, bound: LoopBindings): string =>
  text.replace(/([$&])\{(\w+)\}/g, (all, sign: string, name: string) => {
    const value = Object.hasOwn(bound, name) ? bound[name] : undefined;
    if (value === undefined) return all;
    return sign === '&' ? value.replace(/[^A-Za-z0-9]/g, '') : value;
  });
