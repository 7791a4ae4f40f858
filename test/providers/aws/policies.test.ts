import { describe, expect, it } from 'vitest';
import { joinKey, orderKey, pollKey, reportKey, wakeupKey } from '../../../src/providers/aws/table/keys.ts';
import { allowedOf, allows, arnOf, ITEM_VERBS, isAllowed, ME, ROLES } from './policies.ts';
import { ONE, OTHER, RIGHTS, SWARM, TWO } from './rights.ts';

const TABLE_VERBS = ['DescribeTable', 'UpdateTable', 'DeleteTable', 'UpdateTimeToLive', 'ExportTableToPointInTime'];

describe.each(ROLES)("a %s's credentials", (role) => {
  it.each(RIGHTS)('allow exactly the expected actions on %s', async (partition, rights) => {
    expect(await allowedOf(role, [partition], ITEM_VERBS)).toEqual(rights[role] === '' ? [] : rights[role].split(' '));
  });

  it('allow nothing without a partition key, on the whole table, or on another table', async () => {
    expect(await allowedOf(role, null, [...ITEM_VERBS, ...TABLE_VERBS])).toEqual([]);
    const other = { verb: 'PutItem', partitions: [pollKey(ONE).pk, wakeupKey(ONE).pk], table: 'other' };
    expect(await allows(role, other)).toBe(false);
  });

  it('do not allow a request that combines their own partition with a foreign one', async () => {
    const own = role === 'controller' ? orderKey(ONE).pk : joinKey(ONE, SWARM).pk;
    const foreign = role === 'controller' ? joinKey(ONE, SWARM).pk : joinKey(TWO, SWARM).pk;
    expect(await allows(role, { verb: 'BatchGetItem', partitions: [own] })).toBe(true);
    expect(await allows(role, { verb: 'BatchGetItem', partitions: [own, foreign] })).toBe(false);
  });
});

describe("a controller's query", () => {
  const ask = (pk: string, attributes: readonly string[]) =>
    allows('controller', { verb: 'Query', partitions: [pk], attributes });

  it('lists the remaining keys of a cluster, and cannot read other attributes', async () => {
    for (const pk of [joinKey(ONE, SWARM).pk, pollKey(ONE).pk]) {
      expect(await ask(pk, ['pk', 'sk'])).toBe(true);
      expect(await ask(pk, ['pk', 'sk', 'body'])).toBe(false);
    }
    expect(await ask(orderKey(ONE).pk, ['pk', 'sk'])).toBe(false);
  });
});

describe.each(['worker', 'manager'] as const)("a %s's report", (role) => {
  const partitions = [reportKey(ONE, ME).pk];

  it('can be written only with the credentials of its own instance', async () => {
    expect(await allows(role, { verb: 'PutItem', partitions })).toBe(true);
    expect(await allows(role, { verb: 'PutItem', partitions, instance: OTHER })).toBe(false);
    expect(await allows(role, { verb: 'PutItem', partitions, instance: null })).toBe(false);
  });

  it('cannot be written if the ARN is a pattern', async () => {
    const like = [reportKey(ONE, '*').pk, reportKey(ONE, arnOf('*')).pk];
    for (const pk of like) expect(await allows(role, { verb: 'PutItem', partitions: [pk] })).toBe(false);
  });
});

describe.each(['worker', 'manager'] as const)("a %s's termination hook", (role) => {
  const groups = 'arn:aws:autoscaling:eu-west-3:123456789012:autoScalingGroup:0f0e:autoScalingGroupName';
  const may = (group: string) =>
    Promise.all(
      ['RecordLifecycleActionHeartbeat', 'CompleteLifecycleAction'].map((verb) =>
        isAllowed(role, { action: `autoscaling:${verb}`, resource: `${groups}/${group}` }),
      ),
    );

  it.each(['skep-one-Pool-web', 'skep-one-Base-ManagerAsg-1OGXQ0M3KZ7B'])(
    'can be extended and completed by its agent, in groups of shipped and custom templates: %s',
    async (group) => expect(await may(group)).toEqual([true, true]),
  );

  it.each(['skep-one-b-Pool-web', 'skep-one-b-Base-ManagerAsg-1OGXQ0M3KZ7B', 'billing'])(
    'cannot be extended or completed in %s',
    async (group) => expect(await may(group)).toEqual([false, false]),
  );
});
