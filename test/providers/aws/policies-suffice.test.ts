import type { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { seededRandom } from '../../../src/base/random.ts';
import { createTable, type Table } from '../../../src/providers/aws/table/table.ts';
import { allows, ROLES, type Try } from './policies.ts';
import { RIGHTS } from './rights.ts';
import { ROLE_CALLS } from './role-calls.ts';

/** What the code really asks of DynamoDB: verbs with their partitions. The table is empty, or takes everything. */
function recorded(): { readonly table: Table; readonly tries: Try[] } {
  const tries: Try[] = [];
  const send = async (command: { readonly input: Input }): Promise<object> => {
    const { input } = command;
    const keys = Object.values(input.RequestItems ?? {}).flatMap(({ Keys }) => Keys);
    const values = input.ExpressionAttributeValues?.[':pk'];
    const partitions = [
      ...keys.map(({ pk }) => pk.S),
      input.Item?.pk.S,
      input.Key?.pk.S,
      input.Item ? null : values?.S,
    ];
    tries.push({
      verb: command.constructor.name.replace('Command', ''),
      partitions: partitions.filter((pk) => pk != null),
      ...(input.ProjectionExpression && { attributes: input.ProjectionExpression.split(', ') }),
    });
    return {};
  };
  const client = { send } as unknown as DynamoDBClient;
  return {
    table: createTable({ client, name: 'skep', writer: '0.4', clock: systemClock, random: seededRandom(1) }),
    tries,
  };
}

interface Input {
  readonly RequestItems?: Readonly<
    Record<string, { readonly Keys: readonly { readonly pk: { readonly S: string } }[] }>
  >;
  readonly Item?: { readonly pk: { readonly S: string } };
  readonly Key?: { readonly pk: { readonly S: string } };
  readonly ProjectionExpression?: string;
  readonly ExpressionAttributeValues?: Readonly<Record<string, { readonly S: string }>>;
}

describe.each(ROLES)('the policy of a %s', (role) => {
  it('allows everything that the agent does, and nothing more', async () => {
    const { table, tries } = recorded();
    await ROLE_CALLS[role](table);
    const refused: string[] = [];
    for (const attempt of tries)
      if (!(await allows(role, attempt))) refused.push(`${attempt.verb} ${attempt.partitions}`);
    expect(refused).toEqual([]);

    const used = new Set(tries.flatMap(({ verb, partitions }) => (partitions ?? []).map((pk) => `${verb} ${pk}`)));
    const granted = RIGHTS.filter(([pk]) => !/two|one-b/.test(pk)).flatMap(([pk, rights]) =>
      rights[role].split(' ').flatMap((verb) => (verb === '' ? [] : [`${verb} ${pk}`])),
    );
    const unused = [...new Set(granted)].filter((right) => !used.has(right));
    expect(unused).toEqual([]);
  });
});
