import { isSameJson } from '../same-json.ts';

/** A tree of field names. */
export interface FieldTree {
  readonly [name: string]: true | FieldTree;
}

/**
 * Drops fields that are not in `originalFields` and have their default value. A field added in a later release therefore changes
 * nothing until a spec sets it.
 */
export function withoutNewDefaults(
  value: unknown,
  defaultValue: unknown,
  originalFields: true | FieldTree | undefined,
): unknown {
  if (typeof value !== 'object' || value === null || typeof originalFields !== 'object') return value;
  const defaults = Object(defaultValue) as Readonly<Record<string, unknown>>;
  const counted = Object.entries(value).filter(
    ([key, inner]) => key in originalFields || !isSameJson(inner, defaults[key]),
  );
  return Object.fromEntries(
    counted.map(([key, inner]) => [key, withoutNewDefaults(inner, defaults[key], originalFields[key])]),
  );
}
