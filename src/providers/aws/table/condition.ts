/** Item attributes other than the body, used in conditions and listings. */
export type Columns = Readonly<Record<string, string | number | boolean>>;

/** A write succeeds only if all parts of its condition hold. */
export interface WriteCondition {
  /** Columns that must have this value. */
  readonly is?: Columns;
  /** Columns that the stored item must not have. */
  readonly lacks?: readonly string[];
  /** Columns that must be at most this; a missing column fails the condition. */
  readonly atMost?: Readonly<Record<string, number>>;
  /** The condition also holds if the item does not exist. On its own, it requires that the item does not exist. */
  readonly orAbsent?: true;
}

export interface Expression {
  readonly ConditionExpression: string;
  readonly ExpressionAttributeNames: Record<string, string>;
  readonly values: Readonly<Record<string, string | number | boolean>>;
}

/** The condition in DynamoDB's syntax. Names are replaced by placeholders, since DynamoDB reserves some 570 words. */
export function expressionOf({ is = {}, lacks = [], atMost = {}, orAbsent }: WriteCondition): Expression {
  const names: Record<string, string> = { '#pk': 'pk' };
  const values: Record<string, string | number | boolean> = {};
  const name = (column: string): string => {
    names[`#${column}`] = column;
    return `#${column}`;
  };
  const compare = (operator: string) => {
    return ([column, value]: [string, string | number | boolean]): string => {
      values[`:${column}`] = value;
      return `${name(column)} ${operator} :${column}`;
    };
  };
  const terms = [
    ...Object.entries(is).map(compare('=')),
    ...lacks.map((column) => `attribute_not_exists(${name(column)})`),
    ...Object.entries(atMost).map(compare('<=')),
  ];
  // Only `pk` distinguishes a missing column from a missing item.
  const present = ['attribute_exists(#pk)', ...terms].join(' AND ');
  const absent = 'attribute_not_exists(#pk)';
  const ConditionExpression = !orAbsent ? present : terms.length === 0 ? absent : `${absent} OR (${present})`;
  return { ConditionExpression, ExpressionAttributeNames: names, values };
}
