import type { Path } from './document-path.ts';
import { clusterSpecJsonSchema } from './json-schema.ts';

/** The subset of JSON Schema that error messages use. */
export interface Field {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly minItems?: number;
  readonly examples?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Field>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Field | false;
  readonly items?: Field;
  readonly anyOf?: readonly Field[];
}

let root: Field | null = null;

type ValueKind = 'mapping' | 'scalar' | 'other';

/** The schema for `path`, or null if there is none. For a union, picks the alternative that matches `valueKind`. */
export function fieldAt(path: Path, valueKind: ValueKind = 'other'): Field | null {
  root ??= clusterSpecJsonSchema() as Field;
  let field: Field | null = root;
  for (const segment of path) {
    if (field === null) return null;
    field = unwrap(field, 'mapping');
    if (typeof segment === 'number') field = field.items ?? null;
    else if (field.properties && Object.hasOwn(field.properties, segment)) field = field.properties[segment] ?? null;
    else field = field.additionalProperties || null;
  }
  return field && unwrap(field, valueKind);
}

/** A field's JSON type, ignoring `null`. */
export function typeOf(field: Field): string {
  const types = Array.isArray(field.type) ? field.type : [field.type];
  return types.find((type) => type !== 'null') ?? 'any';
}

/** The allowed values of a field, for an error message. Empty if the type is the only constraint. */
export function allowedText(field: Field): string {
  if (field.const !== undefined) return String(field.const);
  if (field.enum) return field.enum.map(String).join(', ');
  if (field.minimum !== undefined && field.maximum !== undefined) return `${field.minimum}–${field.maximum}`;
  if (field.examples) return `a value such as ${field.examples.map(String).join(', ')}`;
  if (field.properties) return `the keys ${Object.keys(field.properties).join(', ')}`;
  if (field.maxLength !== undefined) return `${field.minLength ?? 0}–${field.maxLength} characters`;
  if (field.minLength !== undefined) return `at least ${field.minLength} character`;
  if (field.minItems !== undefined) return `at least ${field.minItems} entry`;
  return '';
}

/**
 * Such as `required keys: region, image`. Empty if the section has none.
 * @param more keys that only a check across fields requires
 */
export function requiredKeysText(path: Path, more: readonly string[] = []): string {
  const keys = [...(fieldAt(path, 'mapping')?.required ?? []), ...more];
  return keys.length === 0 ? '' : `required ${keys.length === 1 ? 'key' : 'keys'}: ${keys.join(', ')}`;
}

/** Drops the `null` alternative, which adds nothing to a message. */
function unwrap(field: Field, valueKind: ValueKind): Field {
  const choices = (field.anyOf ?? []).filter(({ type }) => type !== 'null');
  if (choices.length === 1) return choices[0] ?? field;
  // A field's examples cover all its alternatives.
  const matches = ({ type, properties }: Field) => (valueKind === 'mapping' ? properties : type === 'integer');
  return (valueKind !== 'other' && !field.examples && choices.find(matches)) || field;
}
