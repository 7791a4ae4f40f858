import type { AttributeValue } from '@aws-sdk/client-dynamodb';
import { type Columns, expressionOf, type WriteCondition } from './condition.ts';
import type { Key } from './keys.ts';

/**
 * Converts between DynamoDB's attributes and skep's rows: strings, numbers and booleans are columns, text or bytes are
 * the body.
 */

/** One item: columns to compare, and a body that only the item's own format can read. */
export interface Row {
  readonly columns: Columns;
  /** JSON text, or bytes. */
  readonly body: string | Uint8Array;
}

export type Attributes = Record<string, AttributeValue>;

export const keyOf = ({ pk, sk }: Key): Attributes => ({ pk: { S: pk }, sk: { S: sk } });

export function attribute(value: string | number | boolean | Uint8Array): AttributeValue {
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'number') return { N: String(value) };
  return typeof value === 'boolean' ? { BOOL: value } : { B: value };
}

export const attributes = (values: Columns): Attributes =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, attribute(value)]));

export function rowOf({ pk, sk, body, ...rest }: Attributes): Row {
  const columns = Object.entries(rest).flatMap(([name, { S, N, BOOL }]): [string, string | number | boolean][] => {
    const value = S ?? (N === undefined ? BOOL : Number(N));
    return value === undefined ? [] : [[name, value]];
  });
  return { columns: Object.fromEntries(columns), body: body?.B ?? body?.S ?? '' };
}

/** The condition parameters of a write. If the condition fails, DynamoDB returns the stored item. */
export function conditional(condition: WriteCondition | null) {
  if (!condition) return {};
  const { values, ...expression } = expressionOf(condition);
  return {
    ...expression,
    // DynamoDB refuses an empty map.
    ...(Object.keys(values).length === 0 ? {} : { ExpressionAttributeValues: attributes(values) }),
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD' as const,
  };
}
