import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import { readInput } from '../../protocol/read-input.ts';
import { ServiceError } from '../../protocol/service.ts';
import type { ResourceHandler, ResourceHandlers } from '../../template/handler.ts';
import { textAt } from '../../template/json.ts';
import type { HandlerResult } from '../../template/stack.ts';
import { checkDefinition, type Definition, definitionSchema } from './definition.ts';
import type { TableStore } from './table-store.ts';

/** Resource handlers for `AWS::DynamoDB::Table`. */
export function tableHandlers(store: TableStore, clock: Clock): ResourceHandlers {
  /** Returns null if the table does not exist, and fails if this resource does not own it. */
  const find = (name: string, key: string, context: Parameters<TableStore['tables']>[0]) => {
    const there = store.tables(context).find(({ definition }) => definition.TableName === name) ?? null;
    return there === null || there.madeFor === key ? ok(there) : fail(`table ${name} already exists`);
  };

  const create: ResourceHandler['create'] = async ({ key, returnValues, definition }, _, context) => {
    // The emulator ignores point-in-time recovery.
    const {
      TimeToLiveSpecification: life,
      PointInTimeRecoverySpecification: __,
      ...properties
    } = definition.properties;
    return orProblem(() => {
      const definition = readInput(definitionSchema, { ...properties, TableName: returnValues.ref });
      checkDefinition(definition);
      const there = find(returnValues.ref, key, context);
      if (!there.ok) return there;
      if (there.value && keyTypes(there.value.definition) !== keyTypes(definition))
        return fail('the type of a key cannot be changed: give the table another name');
      const expiry = textAt(life, 'Enabled') === 'true' ? textAt(life, 'AttributeName') : null;
      store.save(context, { definition, expiry, madeFor: key, since: there.value?.since ?? clock.now() });
      return ok({});
    });
  };

  return {
    'AWS::DynamoDB::Table': {
      create,
      update: create,
      async delete({ key, returnValues }, _, context) {
        const there = find(returnValues.ref, key, context);
        if (!there.ok || !there.value) return ok({});
        if (there.value.definition.DeletionProtectionEnabled)
          return fail('it is protected against deletion: set DeletionProtectionEnabled to false first');
        const table = there.value;
        store.atomic(() => store.drop(table));
        return ok({});
      },
    },
  };
}

const keyTypes = ({ KeySchema, AttributeDefinitions }: Definition): string =>
  String(
    KeySchema.map((key) => AttributeDefinitions.find((one) => one.AttributeName === key.AttributeName)?.AttributeType),
  );

function orProblem(act: () => Result<HandlerResult, string>): Result<HandlerResult, string> {
  try {
    return act();
  } catch (error) {
    if (error instanceof ServiceError) return fail(error.message);
    throw error;
  }
}
