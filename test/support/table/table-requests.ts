import fc from 'fast-check';

/** Requests to DynamoDB as they may come, sensible and senseless ones, all to the few items of one table. */

export interface TableRequest {
  readonly action: string;
  readonly input: Readonly<Record<string, unknown>>;
}

export const TABLE = {
  TableName: 'drawn',
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [
    { AttributeName: 'k', KeyType: 'HASH' },
    { AttributeName: 'n', KeyType: 'RANGE' },
  ],
  AttributeDefinitions: [
    { AttributeName: 'k', AttributeType: 'S' },
    { AttributeName: 'n', AttributeType: 'N' },
    { AttributeName: 'g', AttributeType: 'S' },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'by-g',
      KeySchema: [
        { AttributeName: 'g', KeyType: 'HASH' },
        { AttributeName: 'n', KeyType: 'RANGE' },
      ],
      Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['a'] },
    },
  ],
};
const { TableName } = TABLE;

const texts = fc.constantFrom('', 'x', 'xy', 'y', 'é', '𝄞');
const numbers = fc.constantFrom(
  '0',
  '1',
  '-1',
  '1.50',
  '2',
  '1E2',
  '-0.01',
  '12345678901234567890123456789012345678',
  '1e125',
);
const bytes = texts.map((text) => Buffer.from(text).toString('base64'));
const someOf = (entries: fc.Arbitrary<string>) => fc.uniqueArray(entries, { minLength: 1, maxLength: 3 });
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.record({ S: texts }),
    fc.record({ N: numbers }),
    fc.record({ B: bytes }),
    fc.record({ BOOL: fc.boolean() }),
    fc.constant({ NULL: true }),
    fc.record({ SS: someOf(fc.constantFrom('x', 'xy', 'y')) }),
    fc.record({ NS: someOf(fc.constantFrom('1', '2', '1.5')) }),
    fc.record({ L: fc.array(tie('value'), { maxLength: 3 }) }),
    fc.record({ M: fc.dictionary(fc.constantFrom('a', 'b', 'size'), tie('value'), { maxKeys: 2 }) }),
  ),
}));

const key = fc.record({
  k: fc.constantFrom({ S: 'x' }, { S: 'y' }),
  n: fc.constantFrom('1', '2', '-3', '10').map((N) => ({ N })),
});
const attributes = fc.record(
  { a: value, b: value, g: texts.filter(Boolean).map((S) => ({ S })) },
  { requiredKeys: [] },
);
const item = fc.tuple(key, attributes).map(([place, others]) => ({ ...place, ...others }));

/** A part of an expression: texts, and values that get a name when all is put together. */
type Part = readonly (string | { readonly value: unknown })[];
const part = (text: string): Part => [text];
const join = (parts: readonly Part[], by: string): Part => parts.flatMap((each, i) => (i === 0 ? each : [by, ...each]));

const path = fc.constantFrom('a', 'b', 'a', 'b', 'a[0]', 'a[1]', 'a.b', 'b.a', 'b.a[1]', 'a.#s', 'c').map(part);
const literal = value.map((each): Part => [{ value: each }]);
const anyPath = fc.oneof(
  { weight: 8, arbitrary: path },
  { weight: 1, arbitrary: fc.constantFrom('k', 'n', 'g').map(part) },
);
const call = (name: string, ...args: readonly fc.Arbitrary<Part>[]) =>
  fc.tuple(...args).map((all): Part => [`${name}(`, ...join(all, ', '), ')']);
const operand = fc.oneof(anyPath, literal, call('size', path));
const { condition } = fc.letrec<{ condition: Part }>((tie) => ({
  condition: fc.oneof(
    { depthSize: 'small' },
    fc
      .tuple(anyPath, fc.constantFrom('=', '<>', '<', '<=', '>', '>='), operand)
      .map(([a, sign, b]) => [...a, ` ${sign} `, ...b]),
    fc.tuple(path, literal, literal).map(([a, b, c]) => [...a, ' BETWEEN ', ...b, ' and ', ...c]),
    fc
      .tuple(path, fc.array(operand, { minLength: 1, maxLength: 3 }))
      .map(([a, all]) => [...a, ' IN (', ...join(all, ','), ')']),
    call('attribute_exists', anyPath),
    call('attribute_not_exists', anyPath),
    call(
      'attribute_type',
      path,
      fc.constantFrom('S', 'N', 'L', 'SS').map((S): Part => [{ value: { S } }]),
    ),
    call('begins_with', path, literal),
    call('contains', path, operand),
    fc
      .tuple(tie('condition'), fc.constantFrom(' AND ', ' or '), tie('condition'))
      .map(([a, op, b]) => [...a, op, ...b]),
    tie('condition').map((inner) => ['NOT (', ...inner, ')']),
    tie('condition').map((inner) => ['(', ...inner, ')']),
  ),
}));

const assigned = fc.oneof(
  literal,
  path,
  fc
    .tuple(fc.oneof(path, literal), fc.constantFrom(' + ', ' - '), fc.oneof(path, literal))
    .map(([a, sign, b]) => [...a, sign, ...b]),
  call('if_not_exists', path, literal),
  call('list_append', fc.oneof(path, literal), fc.oneof(path, literal)),
);
const clause = (verb: string, one: fc.Arbitrary<Part>) =>
  fc.array(one, { minLength: 1, maxLength: 2 }).map((all): Part => [`${verb} `, ...join(all, ', ')]);
const beside = (to: fc.Arbitrary<Part>, by: string) => fc.tuple(anyPath, to).map(([a, b]): Part => [...a, by, ...b]);
const update = fc
  .subarray(
    [
      clause('SET', beside(assigned, ' = ')),
      clause('REMOVE', path),
      clause('ADD', beside(literal, ' ')),
      clause('delete', beside(literal, ' ')),
    ],
    { minLength: 1, maxLength: 2 },
  )
  .chain((clauses) => fc.tuple(...clauses))
  .map((all) => join(all, ' '));
const projection = fc.array(anyPath, { minLength: 1, maxLength: 3 }).map((all) => join(all, ', '));
/** None is the key of an item: DynamoDB Local says of the last one in a range that nothing comes after it, skep does not look. */
const bounds = fc.constantFrom('0', '1.50', '1E2', '-0.01');
const keyCondition = fc
  .tuple(
    fc.constantFrom({ S: 'x' }, { S: 'y' }),
    fc.option(
      fc.tuple(
        fc.constantFrom('<', '<=', '>', '>='),
        bounds.map((N) => ({ N })),
      ),
    ),
  )
  .map(([S, range]): Part => ['k = ', { value: S }, ...(range ? [` AND n ${range[0]} `, { value: range[1] }] : [])]);

/** Puts expressions into a request, with names for their values. */
function withExpressions(input: object, expressions: Readonly<Record<string, Part | null | undefined>>) {
  const values: Record<string, unknown> = {};
  const written = Object.entries(expressions).flatMap(([name, parts]) => {
    const text = parts?.map((each) => {
      if (typeof each === 'string') return each;
      const placeholder = `:v${Object.keys(values).length}`;
      values[placeholder] = each.value;
      return placeholder;
    });
    return text ? [[name, text.join('')]] : [];
  });
  const isNamed = written.some(([, text]) => text?.includes('#s'));
  return {
    ...{ TableName, ...input, ...Object.fromEntries(written) },
    ...(isNamed ? { ExpressionAttributeNames: { '#s': 'size' } } : {}),
    ...(Object.keys(values).length > 0 ? { ExpressionAttributeValues: values } : {}),
  };
}

const maybe = <T>(one: fc.Arbitrary<T>) => fc.option(one, { nil: undefined });
const checked = { ConditionExpression: maybe(condition), Returned: maybe(fc.constant('ALL_OLD')) };
const onFailure = (wanted: string | undefined) => (wanted ? { ReturnValuesOnConditionCheckFailure: wanted } : {});
const returned = (...wanted: readonly string[]) => fc.constantFrom('NONE', 'ALL_OLD', ...wanted);

const put = fc
  .record({ Item: item, ...checked })
  .map(({ Item, Returned, ...expressions }) => withExpressions({ Item, ...onFailure(Returned) }, expressions));
const remove = fc
  .record({ Key: key, ...checked })
  .map(({ Key, Returned, ...expressions }) => withExpressions({ Key, ...onFailure(Returned) }, expressions));
const change = fc
  .record({ Key: key, UpdateExpression: update, ...checked })
  .map(({ Key, Returned, ...expressions }) => withExpressions({ Key, ...onFailure(Returned) }, expressions));
/** In a transaction, DynamoDB Local answers otherwise than AWS when an update does not fit the item. */
const assign = fc
  .record({ Key: key, value, ...checked })
  .map(({ Key, Returned, value: to, ConditionExpression }) =>
    withExpressions(
      { Key, ...onFailure(Returned) },
      { UpdateExpression: ['SET a = ', { value: to }], ConditionExpression },
    ),
  );
const targetOf = (one: object): string => {
  const [{ Key, Item }] = Object.values(one);
  return JSON.stringify([Key ?? Item].map(({ k, n }) => [k, n]));
};
const check = fc
  .record({ Key: key, ConditionExpression: condition })
  .map(({ Key, ...expressions }) => withExpressions({ Key }, expressions));

const asking = <T extends object>(action: string, input: fc.Arbitrary<T>, wanted?: fc.Arbitrary<string>) =>
  fc.tuple(input, wanted ?? fc.constant(null)).map(([given, ReturnValues]): TableRequest => {
    return { action, input: { ...given, ...(ReturnValues === null ? {} : { ReturnValues }) } };
  });
const page = { Limit: maybe(fc.constantFrom(1, 2, 100)), ExclusiveStartKey: maybe(key) };
const given = (all: object): object => Object.fromEntries(Object.entries(all).filter(([, each]) => each !== undefined));

/**
 * Where DynamoDB Local is no witness: asked for what was updated within a list or a map it gives the whole attribute, and AWS that part. And it lets
 * an update give the key of an index another type, when the item had none.
 */
function isAnsweredAsAtAws({ input }: TableRequest): boolean {
  const expression = String(input.UpdateExpression);
  const isOfPart = input.ReturnValues === 'UPDATED_NEW' && /[.[]/.test(expression);
  return !isOfPart && !/\bg [=:]/.test(expression);
}

export const tableRequest: fc.Arbitrary<TableRequest> = fc.oneof(
  { weight: 5, arbitrary: asking('PutItem', put, returned()) },
  { weight: 6, arbitrary: asking('UpdateItem', change, returned('ALL_NEW', 'UPDATED_NEW')).filter(isAnsweredAsAtAws) },
  { weight: 1, arbitrary: asking('UpdateItem', assign, returned('UPDATED_OLD')) },
  { weight: 1, arbitrary: asking('DeleteItem', remove, returned()) },
  {
    weight: 2,
    arbitrary: asking(
      'GetItem',
      fc
        .record({ Key: key, ProjectionExpression: maybe(projection) })
        .map(({ Key, ...all }) => withExpressions({ Key }, all)),
    ),
  },
  {
    weight: 2,
    arbitrary: asking(
      'Query',
      fc
        .record({
          keyCondition,
          filter: maybe(condition),
          projection: maybe(projection),
          ...page,
          forward: fc.boolean(),
        })
        .map(({ keyCondition: KeyConditionExpression, filter, projection: ProjectionExpression, forward, ...all }) =>
          withExpressions(
            { ...given(all), ScanIndexForward: forward },
            { KeyConditionExpression, FilterExpression: filter, ProjectionExpression },
          ),
        ),
    ),
  },
  {
    weight: 1,
    arbitrary: asking(
      'Query',
      fc
        .record({ g: texts.filter(Boolean), forward: fc.boolean(), Limit: page.Limit })
        .map(({ g, forward, Limit }) =>
          withExpressions(
            { ...given({ Limit }), IndexName: 'by-g', ScanIndexForward: forward },
            { KeyConditionExpression: ['g = ', { value: { S: g } }] },
          ),
        ),
    ),
  },
  {
    weight: 1,
    arbitrary: asking(
      'Scan',
      maybe(condition).map((FilterExpression) => withExpressions({}, { FilterExpression })),
    ),
  },
  {
    weight: 2,
    arbitrary: asking(
      'TransactWriteItems',
      fc
        .uniqueArray(
          fc.oneof(
            put.map((Put) => ({ Put })),
            assign.map((Update) => ({ Update })),
            remove.map((Delete) => ({ Delete })),
            check.map((ConditionCheck) => ({ ConditionCheck })),
          ),
          { minLength: 1, maxLength: 3, selector: targetOf },
        )
        .map((TransactItems) => ({ TransactItems })),
    ),
  },
);
