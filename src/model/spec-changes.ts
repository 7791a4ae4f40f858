import type { ClusterSpec } from './cluster-spec/schema.ts';
import type { Difference } from './plan.ts';
import { isSameJson } from './same-json.ts';
import { HIDDEN_VALUE, isSecretField, replaceUrlSecrets } from './spec-secrets.ts';

/** A status does not show longer values, because they would fill a line. */
const MAX_STATUS_VALUE_LENGTH = 40;

/** One field that differs. A missing side is undefined. */
interface FieldChange {
  /** E.g. `spec.workers.web.count`. The entries of a list are identified by their names. */
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
}

/**
 * The differences between two versions of a spec as the status lists them: `engine.version: 28.5.2 → 29.1.2`.
 * @param maxLength of a value that is shown
 */
export const changesOf = (
  before: ClusterSpec,
  after: ClusterSpec,
  maxLength = MAX_STATUS_VALUE_LENGTH,
): readonly string[] =>
  [
    ...fieldChanges(before.spec, after.spec, 'spec'),
    ...fieldChanges(before.metadata.labels, after.metadata.labels, 'metadata.labels'),
  ].map((change) => `${change.path.replace(/^\w+\./, '')}: ${summaryOf(change, maxLength)}`);

function summaryOf(change: FieldChange, maxLength: number): string {
  const { before, after } = change;
  if (before === undefined && partsOf(after)) return 'added';
  if (after === undefined && partsOf(before)) return 'removed';
  const texts = textsOf(change);
  return texts === null || texts.some((text) => text.length > maxLength) ? 'changed' : texts.join(' → ');
}

/** The same differences as a plan lists them: with the full path of each field, and all values that are not secret. */
export const specDifferences = (before: ClusterSpec, after: ClusterSpec): readonly Difference[] =>
  [
    ...fieldChanges(before.metadata, after.metadata, 'metadata'),
    ...fieldChanges(before.spec, after.spec, 'spec'),
  ].flatMap(differencesOf);

function differencesOf(change: FieldChange): readonly Difference[] {
  const { path: subject, before, after } = change;
  const added = (value: unknown): Difference => ({ sign: '+', subject, change: textOf(value, subject) });
  const removed = (value: unknown): Difference => ({ sign: '-', subject, change: textOf(value, subject) });
  // A list that is added or removed whole gets a line for each entry.
  const whole = before ?? after;
  if ((before === undefined || after === undefined) && Array.isArray(whole) && whole.some(isObject))
    return fieldChanges(before ?? [], after ?? [], subject).flatMap(differencesOf);
  if (before === undefined) return [added(after)];
  if (after === undefined) return [removed(before)];
  if (Array.isArray(before) && Array.isArray(after) && [...before, ...after].some(isObject)) {
    const entries = [...missingFrom(after, before).map(removed), ...missingFrom(before, after).map(added)];
    if (entries.length > 0) return entries;
  }
  return [{ sign: '~', subject, change: textsOf(change)?.join(' → ') ?? `changed ${HIDDEN_VALUE}` }];
}

const missingFrom = (list: readonly unknown[], candidates: readonly unknown[]): readonly unknown[] =>
  candidates.filter((candidate) => !list.some((item) => isSameJson(item, candidate)));

function fieldChanges(before: unknown, after: unknown, path: string): readonly FieldChange[] {
  if (isSameJson(before, after)) return [];
  const oldParts = partsOf(before);
  const newParts = partsOf(after);
  if (!oldParts || !newParts) return [{ path, before, after }];
  const keys = new Set([...oldParts.keys(), ...newParts.keys()]);
  const changes = [...keys].flatMap((key) => fieldChanges(oldParts.get(key), newParts.get(key), `${path}.${key}`));
  // The order of a list can matter: servers are assigned to pools in it.
  const oldOrder = [...oldParts.keys()].filter((key) => newParts.has(key));
  const newOrder = [...newParts.keys()].filter((key) => oldParts.has(key));
  const isReordered = Array.isArray(before) && !isSameJson(oldOrder, newOrder);
  return isReordered ? [...changes, { path, before: oldOrder, after: newOrder }] : changes;
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** An object's fields, or a list's entries by name. Null if the value is compared whole. */
function partsOf(value: unknown): ReadonlyMap<string, unknown> | null {
  if (!isObject(value)) return null;
  if (!Array.isArray(value)) return new Map(Object.entries(value));
  const byName = new Map(value.flatMap((item) => (typeof item?.name === 'string' ? [[item.name, item] as const] : [])));
  return byName.size === value.length ? byName : null;
}

/** The old and the new value. Null if they differ only in what is not shown. */
function textsOf({ path, before, after }: FieldChange): readonly string[] | null {
  const texts = [textOf(before, path), textOf(after, path)];
  return isSecretField(path) || texts[0] === texts[1] ? null : texts;
}

/** A value on one line, similar to YAML's flow style, without secrets and empty fields. */
function textOf(value: unknown, path: string): string {
  if (value === undefined || value === null) return 'none';
  if (isSecretField(path)) return HIDDEN_VALUE;
  if (typeof value === 'string') return withoutUrlSecrets(/^$|\n/.test(value) ? JSON.stringify(value) : value);
  if (!isObject(value)) return String(value);
  if (Array.isArray(value)) return `[${value.map((item) => textOf(item, path)).join(', ')}]`;
  const fields = Object.entries(value).filter(([, field]) => !isEmpty(field));
  return `{${fields.map(([key, field]) => `${key}: ${textOf(field, `${path}.${key}`)}`).join(', ')}}`;
}

const isEmpty = (value: unknown): boolean =>
  value === undefined || value === null || (isObject(value) && Object.values(value).every(isEmpty));

/** The text as a message shows it. */
export const withoutUrlSecrets = (text: string): string => replaceUrlSecrets(text, '…');
