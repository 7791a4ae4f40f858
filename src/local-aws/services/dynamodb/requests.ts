import { z } from 'zod';
import { attributes, billing, definitionSchema, flag, indexSchema, throughput } from './definition.ts';
import { readItem } from './value.ts';

/** Request schemas. Unlisted fields are unsupported, and are rejected by name. */

const text = z.string();
const item = z.unknown().transform((value) => readItem(value));
/** Also accepts a table ARN. */
const TableName = text.transform((name) => name.replace(/^arn:.*:table\//, ''));
const limit = (max: number) => z.int().min(1).max(max);

const names = { ExpressionAttributeNames: z.record(text, text).optional() };
const expressionAttributes = {
  ...names,
  ExpressionAttributeValues: item.refine((map) => Object.keys(map).length > 0, 'is empty').optional(),
};
/** The emulator does not track consumed capacity. */
const capacityOptions = { ReturnConsumedCapacity: z.literal('NONE').optional() };
const writeCapacityOptions = { ...capacityOptions, ReturnItemCollectionMetrics: z.literal('NONE').optional() };
const returnOldValues = z.enum(['NONE', 'ALL_OLD']).optional();
const conditional = {
  ...expressionAttributes,
  ConditionExpression: text.optional(),
  ReturnValuesOnConditionCheckFailure: returnOldValues,
};

const writes = {
  Put: { TableName, Item: item, ...conditional },
  Delete: { TableName, Key: item, ...conditional },
  Update: { TableName, Key: item, UpdateExpression: text.optional(), ...conditional },
  ConditionCheck: { TableName, Key: item, ...conditional, ConditionExpression: text },
};
const projected = { ...names, ProjectionExpression: text.optional() };

const queryAndScanFields = {
  TableName,
  ...expressionAttributes,
  ...capacityOptions,
  IndexName: text.optional(),
  ConsistentRead: z.boolean().optional(),
  FilterExpression: text.optional(),
  ProjectionExpression: text.optional(),
  Limit: limit(1e9).optional(),
  ExclusiveStartKey: item.optional(),
  Select: z.enum(['ALL_ATTRIBUTES', 'ALL_PROJECTED_ATTRIBUTES', 'SPECIFIC_ATTRIBUTES', 'COUNT']).optional(),
};

export const REQUESTS = {
  CreateTable: definitionSchema,
  DescribeTable: z.strictObject({ TableName }),
  DeleteTable: z.strictObject({ TableName }),
  ListTables: z.strictObject({ Limit: limit(100).default(100), ExclusiveStartTableName: text.optional() }),
  UpdateTable: z.strictObject({
    TableName,
    AttributeDefinitions: attributes.default([]),
    BillingMode: billing.optional(),
    ProvisionedThroughput: throughput.optional(),
    DeletionProtectionEnabled: flag.optional(),
    GlobalSecondaryIndexUpdates: z
      .array(
        z.union([
          z.strictObject({ Create: indexSchema }),
          z.strictObject({ Delete: z.strictObject({ IndexName: text }) }),
        ]),
      )
      .default([]),
  }),
  DescribeTimeToLive: z.strictObject({ TableName }),
  UpdateTimeToLive: z.strictObject({
    TableName,
    TimeToLiveSpecification: z.strictObject({ AttributeName: text, Enabled: z.boolean() }),
  }),

  PutItem: z.strictObject({ ...writes.Put, ...writeCapacityOptions, ReturnValues: returnOldValues }),
  DeleteItem: z.strictObject({ ...writes.Delete, ...writeCapacityOptions, ReturnValues: returnOldValues }),
  UpdateItem: z.strictObject({
    ...writes.Update,
    ...writeCapacityOptions,
    ReturnValues: z.enum(['NONE', 'ALL_OLD', 'UPDATED_OLD', 'ALL_NEW', 'UPDATED_NEW']).optional(),
  }),
  BatchWriteItem: z.strictObject({
    ...writeCapacityOptions,
    RequestItems: z.record(
      text,
      z.array(
        z.union([
          z.strictObject({ PutRequest: z.strictObject({ Item: item }) }),
          z.strictObject({ DeleteRequest: z.strictObject({ Key: item }) }),
        ]),
      ),
    ),
  }),
  TransactWriteItems: z.strictObject({
    ...writeCapacityOptions,
    ClientRequestToken: text.optional(),
    TransactItems: z
      .array(
        z.union([
          z.strictObject({ Put: z.strictObject(writes.Put) }),
          z.strictObject({ Delete: z.strictObject(writes.Delete) }),
          z.strictObject({ Update: z.strictObject(writes.Update) }),
          z.strictObject({ ConditionCheck: z.strictObject(writes.ConditionCheck) }),
        ]),
      )
      .min(1)
      .max(100),
  }),

  GetItem: z.strictObject({
    TableName,
    Key: item,
    ...projected,
    ...capacityOptions,
    ConsistentRead: z.boolean().optional(),
  }),
  BatchGetItem: z.strictObject({
    ...capacityOptions,
    RequestItems: z.record(
      text,
      z.strictObject({ Keys: z.array(item).min(1), ...projected, ConsistentRead: z.boolean().optional() }),
    ),
  }),
  TransactGetItems: z.strictObject({
    ...capacityOptions,
    TransactItems: z
      .array(z.strictObject({ Get: z.strictObject({ TableName, Key: item, ...projected }) }))
      .min(1)
      .max(100),
  }),
  Query: z.strictObject({
    ...queryAndScanFields,
    KeyConditionExpression: text,
    ScanIndexForward: z.boolean().default(true),
  }),
  Scan: z.strictObject(queryAndScanFields),
};

export type TableRequest<Name extends keyof typeof REQUESTS> = z.output<(typeof REQUESTS)[Name]>;
