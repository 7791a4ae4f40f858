import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import { readInput } from '../../protocol/read-input.ts';
import { ServiceError } from '../../protocol/service.ts';
import type { ResourceHandler, ResourceHandlers } from '../../template/handler.ts';
import { textAt } from '../../template/json.ts';
import type { HandlerResult } from '../../template/stack.ts';
import { checkDefinition, definitionSchema, type TableDefinition } from './definition.ts';
import type { TableStore } from './table-store.ts';

/** Resource handlers for `AWS::DynamoDB::Table`. */
export function tableHandlers(store: TableStore, clock: Clock): ResourceHandlers {
  /** Returns null if the table does not exist, and fails if this resource does not own it. */
  const find = (name: string, key: string, context: Parameters<TableStore['tables']>[0]) => {
    const existing = store.tables(context).find(({ definition }) => definition.TableName === name) ?? null;
    return existing === null || existing.madeFor === key ? ok(existing) : fail(`table ${name} already exists`);
  };

  const create: ResourceHandler['create'] = async ({ key, returnValues, definition }, _, context) => {
    // The emulator ignores point-in-time recovery.
    const { TimeToLiveSpecification: ttl, PointInTimeRecoverySpecification: __, ...properties } = definition.properties;
    return catchServiceError(() => {
      const definition = readInput(definitionSchema, { ...properties, TableName: returnValues.ref });
      checkDefinition(definition);
      const existing = find(returnValues.ref, key, context);
      if (!existing.ok) return existing;
      if (existing.value && keyTypes(existing.value.definition) !== keyTypes(definition))
        return fail('the type of a key cannot be changed: give the table another name');
      const expiry = textAt(ttl, 'Enabled') === 'true' ? textAt(ttl, 'AttributeName') : null;
      store.save(context, { definition, expiry, madeFor: key, since: existing.value?.since ?? clock.now() });
      return ok({});
    });
  };

  return {
    'AWS::DynamoDB::Table': {
      create,
      update: create,
      async delete({ key, returnValues }, _, context) {
        const existing = find(returnValues.ref, key, context);
        if (!existing.ok || !existing.value) return ok({});
        if (existing.value.definition.DeletionProtectionEnabled)
          return fail('it is protected against deletion: set DeletionProtectionEnabled to false first');
        const table = existing.value;
        store.atomic(() => store.drop(table));
        return ok({});
      },
    },
  };
}

const keyTypes = ({ KeySchema, AttributeDefinitions }: TableDefinition): string =>
  String(
    KeySchema.map(
      (key) => AttributeDefinitions.find((attribute) => attribute.AttributeName === key.AttributeName)?.AttributeType,
    ),
  );

function catchServiceError(operation: () => Result<HandlerResult, string>): Result<HandlerResult, string> {
  try {
    return operation();
  } catch (error) {
    if (error instanceof ServiceError) return fail(error.message);
    throw error;
  }
}
