import { describe, expect, it } from 'vitest';
import { type CheckedNode, circuitBreakerReason } from '../../../../src/controller/plan/healing/circuit-breaker.ts';
import type { DesiredPool } from '../../../../src/model/desired.ts';
import { aDesired } from '../../../support/planner/builders.ts';
import { aNode, JOINING } from '../../../support/planner/worlds.ts';

/** Of pool web four are declared, and half may look bad. */
const web = aDesired({ workers: { web: { count: 4, health: { maxUnhealthy: 2 } } } }).pools.find(
  (pool) => pool.name === 'web',
) as DesiredPool;

type How = 'well' | 'bad' | 'joining' | 'never joined';
const checked = (pool: string, zone: string, hows: readonly How[]): readonly CheckedNode[] =>
  hows.map((how, i) => ({
    node: aNode(pool, i, { machine: { zone }, member: how === 'well' || how === 'bad' ? {} : JOINING }),
    looksBad: how === 'bad' || how === 'never joined',
  }));
const managers = checked('managers', 'a', ['well', 'well', 'well']);
const inA = (...hows: How[]) => checked('web', 'a', hows);
const inB = (...hows: How[]) => checked('web', 'b', hows);

/** For the first one of zone b. */
const brake = (...all: readonly (readonly CheckedNode[])[]): string | null => {
  const node = all.flat().find((c) => c.node.machine.zone === 'b')?.node;
  return node ? circuitBreakerReason(node, web, all.flat()) : 'nobody is in zone b';
};

describe('the brake', () => {
  it.each<[string, readonly (readonly CheckedNode[])[]]>([
    ['as many as may', [inA('well', 'bad'), inB('bad', 'well')]],
    ['one that is alone in its zone', [inA('well', 'well', 'well'), inB('bad')]],
    ['one whose replacement is on its way in the same zone', [inA('well', 'well', 'well'), inB('bad', 'joining')]],
    ['one beside another that is well', [inA('well', 'well'), inB('bad', 'well')]],
  ])('is off for %s', (_, all) => expect(brake(...all)).toBeNull());

  it.each<[string, readonly (readonly CheckedNode[])[], RegExp]>([
    ['more than may', [inA('bad', 'bad'), inB('bad', 'well')], /^3 of 4 nodes .* allows 2$/],
    ['more than may, missing ones among them', [inA('bad'), inB('bad', 'well')], /^3 of 4/],
    [
      'others of its pool only',
      [inA('bad', 'bad'), inB('bad', 'well'), checked('db', 'a', ['well', 'well'])],
      /^3 of 4/,
    ],
    ['a zone', [inA('well', 'well'), inB('bad', 'bad')], /^all 2 nodes of zone b/],
    ['a zone, with one that is still to come', [inA('well', 'well'), inB('bad', 'joining'), managers], /^all 2/],
    ['a zone, while one too many is elsewhere', [inA('well', 'well', 'joining'), inB('bad', 'bad')], /^all 2/],
    [
      'a zone, with a replacement that never joined',
      [inA('well', 'well', 'well'), inB('bad', 'never joined')],
      /^all 2/,
    ],
    [
      'a zone, with one of another pool that is still to come',
      [inA('well', 'well', 'well', 'joining'), inB('bad'), checked('db', 'b', ['joining'])],
      /^all 2/,
    ],
  ])('is on when bad are %s', (_, all, why) => expect(brake(...all)).toMatch(why));

  it('names no zone on a cloud that has none', () => {
    const all = checked('web', '', ['bad', 'bad']);
    const node = all[0]?.node as CheckedNode['node'];
    expect(circuitBreakerReason(node, web, [...all, ...inA('well', 'well')])).toBe('all 2 nodes look bad');
  });
});
