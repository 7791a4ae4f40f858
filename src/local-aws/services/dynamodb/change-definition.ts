import type { TableDefinition } from './definition.ts';
import type { TableRequest } from './requests.ts';

/** Applies an UpdateTable request to a table definition. */
export function changeDefinition(
  before: TableDefinition,
  { AttributeDefinitions, GlobalSecondaryIndexUpdates, ...changes }: Omit<TableRequest<'UpdateTable'>, 'TableName'>,
): TableDefinition {
  const created = GlobalSecondaryIndexUpdates.flatMap((update) => ('Create' in update ? [update.Create] : []));
  const deleted = GlobalSecondaryIndexUpdates.flatMap((update) =>
    'Delete' in update ? [update.Delete.IndexName] : [],
  );
  const GlobalSecondaryIndexes = [
    ...before.GlobalSecondaryIndexes.filter(({ IndexName }) => !deleted.includes(IndexName)),
    ...created,
  ];
  const { ProvisionedThroughput, ...after } = { ...before, ...changes, GlobalSecondaryIndexes };
  const keys = [after, ...GlobalSecondaryIndexes, ...after.LocalSecondaryIndexes].flatMap(({ KeySchema }) =>
    KeySchema.map(({ AttributeName }) => AttributeName),
  );
  const attributes = new Map(
    [...AttributeDefinitions, ...before.AttributeDefinitions].map((attribute) => [attribute.AttributeName, attribute]),
  );
  return {
    ...after,
    ...(ProvisionedThroughput && after.BillingMode === 'PROVISIONED' ? { ProvisionedThroughput } : {}),
    AttributeDefinitions: [...attributes.values()].filter(({ AttributeName }) => keys.includes(AttributeName)),
  } as TableDefinition;
}
