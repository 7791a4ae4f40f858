import { z } from 'zod';
import type { OutputMap } from '../../protocol/service.ts';
import { type Item, kindOf, ownProperty, sortableText, validationException } from './value.ts';

const name = z.string().regex(/^[\w.-]{3,255}$/, 'must have 3 to 255 letters, digits, dots, dashes and underscores');
const attribute = z.string().min(1);
/** Also accepts strings, because requests use numbers and booleans but templates use strings. */
export const flag = z.preprocess((value) => (value === 'true' ? true : value === 'false' ? false : value), z.boolean());
const count = z.coerce.number().int().min(1);

export const billing = z.enum(['PROVISIONED', 'PAY_PER_REQUEST']);
export const throughput = z.strictObject({ ReadCapacityUnits: count, WriteCapacityUnits: count });
export const attributes = z.array(z.strictObject({ AttributeName: attribute, AttributeType: z.enum(['S', 'N', 'B']) }));
const keySchema = z
  .array(z.strictObject({ AttributeName: attribute, KeyType: z.enum(['HASH', 'RANGE']) }))
  .refine(
    (keys) => /^HASH(,RANGE)?$/.test(`${keys.map((key) => key.KeyType)}`),
    'must have a HASH key, optionally followed by a RANGE key',
  );
export const indexSchema = z.strictObject({
  IndexName: name,
  KeySchema: keySchema,
  Projection: z.strictObject({
    ProjectionType: z.enum(['ALL', 'KEYS_ONLY', 'INCLUDE']).default('ALL'),
    NonKeyAttributes: z.array(attribute).optional(),
  }),
  ProvisionedThroughput: throughput.optional(),
});

/** A table definition in CreateTable's format. Pricing and encryption settings are accepted and ignored. */
export const definitionSchema = z.strictObject({
  TableName: name,
  AttributeDefinitions: attributes,
  KeySchema: keySchema,
  BillingMode: billing.default('PROVISIONED'),
  ProvisionedThroughput: throughput.optional(),
  GlobalSecondaryIndexes: z.array(indexSchema).default([]),
  LocalSecondaryIndexes: z.array(indexSchema).default([]),
  DeletionProtectionEnabled: flag.default(false),
  TableClass: z.enum(['STANDARD', 'STANDARD_INFREQUENT_ACCESS']).optional(),
  SSESpecification: z.json().optional(),
  Tags: z.json().optional(),
});
export type TableDefinition = z.output<typeof definitionSchema>;

export interface EmulatedTable {
  readonly id: number;
  readonly definition: TableDefinition;
  /** The TTL attribute, which holds an item's expiration time in Unix seconds. Null if TTL is disabled. */
  readonly expiry: string | null;
  /** The key of the stack resource that owns the table. Null if an API request created it. */
  readonly madeFor: string | null;
  /** Creation time in Unix milliseconds. */
  readonly since: number;
}

/** Throws if a table definition is inconsistent. */
export function checkDefinition({ BillingMode, ProvisionedThroughput, ...definition }: TableDefinition): void {
  const schemas = [definition, ...definition.GlobalSecondaryIndexes, ...definition.LocalSecondaryIndexes];
  const keys = new Set(schemas.flatMap(({ KeySchema }) => KeySchema.map((key) => key.AttributeName)));
  const defined = new Set(
    definition.AttributeDefinitions.map((attributeDefinition) => attributeDefinition.AttributeName),
  );
  const mismatched = [...keys, ...defined].filter((name) => !keys.has(name) || !defined.has(name));
  if (mismatched.length > 0)
    throw validationException(
      `AttributeDefinitions must list exactly the key attributes: see ${mismatched.join(', ')}`,
    );
  const isOnDemand = BillingMode === 'PAY_PER_REQUEST';
  if (isOnDemand === (ProvisionedThroughput !== undefined))
    throw validationException(
      'ProvisionedThroughput is required if BillingMode is PROVISIONED, and not allowed otherwise',
    );
}

/** The key attributes of a table or index. */
export function keysOf({ definition }: EmulatedTable, index?: string): readonly string[] {
  const source = index === undefined ? definition : indexOf(definition, index);
  return source.KeySchema.map((key) => key.AttributeName);
}

export function indexOf({ GlobalSecondaryIndexes, LocalSecondaryIndexes }: TableDefinition, name: string) {
  const index = [...GlobalSecondaryIndexes, ...LocalSecondaryIndexes].find(({ IndexName }) => IndexName === name);
  if (!index) throw validationException(`The table has no index ${name}`);
  return index;
}

/** An item's primary key, encoded as strings that sort in key order. */
export interface StorageKey {
  readonly pk: string;
  readonly sk: string;
}

/** Maximum sizes of the partition key and the sort key, in bytes (Amazon DynamoDB Developer Guide, "Quotas"). */
const MAX_KEY_BYTES = [2_048, 1_024] as const;

export function storageKeyOf(table: EmulatedTable, item: Item): StorageKey {
  const [pk = '', sk = ''] = keysOf(table).map((key, index) => {
    const value = ownProperty(item, key);
    const type = table.definition.AttributeDefinitions.find(({ AttributeName }) => AttributeName === key);
    if (!value || kindOf(value) !== type?.AttributeType)
      throw validationException(`The key of this table has ${key} (${type?.AttributeType})`);
    const length = Buffer.byteLength(value.S ?? value.N ?? value.B ?? '', value.B === undefined ? 'utf8' : 'base64');
    if (length === 0 || length > (MAX_KEY_BYTES[index] ?? 0))
      throw validationException(`${key} is empty or too long for a key`);
    return sortableText(value) ?? '';
  });
  return { pk, sk };
}

/** Throws if an item has an invalid value for an index key. */
export function checkIndexed({ definition }: EmulatedTable, item: Item): void {
  for (const { AttributeName, AttributeType } of definition.AttributeDefinitions) {
    const value = ownProperty(item, AttributeName);
    if (value && (kindOf(value) !== AttributeType || value.S === '' || value.B === ''))
      throw validationException(`${AttributeName} is an index key, and must have a value of type ${AttributeType}`);
  }
}

/** The table description that DescribeTable returns. */
export function describe(table: EmulatedTable, arn: string, ItemCount: number): OutputMap {
  const { GlobalSecondaryIndexes, LocalSecondaryIndexes, BillingMode, ProvisionedThroughput, ...rest } =
    table.definition;
  const { Tags: _, SSESpecification: __, TableClass, ...unchanged } = rest;
  const capacity = {
    NumberOfDecreasesToday: 0,
    ...(ProvisionedThroughput ?? { ReadCapacityUnits: 0, WriteCapacityUnits: 0 }),
  };
  const indexes = (definitions: TableDefinition['GlobalSecondaryIndexes']) =>
    definitions.length === 0
      ? undefined
      : definitions.map((index) => ({ ...index, IndexStatus: 'ACTIVE', IndexArn: `${arn}/index/${index.IndexName}` }));
  return {
    ...unchanged,
    TableArn: arn,
    TableStatus: 'ACTIVE',
    CreationDateTime: table.since / 1_000,
    ItemCount,
    TableSizeBytes: 0,
    BillingModeSummary: { BillingMode },
    ProvisionedThroughput: capacity,
    ...(TableClass ? { TableClassSummary: { TableClass } } : {}),
    GlobalSecondaryIndexes: indexes(GlobalSecondaryIndexes),
    LocalSecondaryIndexes: indexes(LocalSecondaryIndexes),
  };
}
