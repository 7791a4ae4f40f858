import { expect, it } from 'vitest';
import { priceOfNew } from '../../../src/model/planned-cost.ts';
import { costOf } from '../../../src/model/prices.ts';
import { costOfMachine, pricesOf } from '../../../src/providers/cloud/prices.ts';
import type { Catalog, PluginMachine } from '../../../src/providers/cloud/program/protocol.ts';
import type { TrackedMachine } from '../../../src/providers/cloud/track-machines.ts';
import { orphansIn } from '../../../src/providers/cloud/unmanaged-machines.ts';
import { aCloudRef } from './a-cloud-ref.ts';

const SIZE = { cpus: 2, memoryGiB: 4, currency: 'EUR' } as const;
const ABOUT: Catalog = {
  sizeIn: 'type',
  sizes: [
    { ...SIZE, name: 'small', zone: 'a', perHour: 0.01, perMonth: 6 },
    { ...SIZE, name: 'small', zone: 'b', perHour: 0.01, perMonth: null },
    { ...SIZE, name: 'large', zone: null, perHour: 0.1, perMonth: null },
  ],
  ...{ zones: null, zone: null, networks: null, imageIn: null, images: null, every: null },
};
const SPEC = aCloudRef({ machine: { type: 'small' } }).spec;

function listed(size: string | null, zone: string | null, tags = {}): PluginMachine {
  const cost = costOfMachine(ABOUT, { size, zone });
  return {
    ...{ id: '7', name: 'one', state: 'running', size, zone, tags, ...(cost && { cost }) },
    ...{ address: null, private: null, createdAt: '2026-12-21T23:05:11Z', ends: null },
  };
}
const tracked = (name: string, zone: string, of: PluginMachine | null) =>
  ({ claim: { name, id: '7', pool: 'web', zone }, listed: of }) as unknown as TrackedMachine;

it('existing machines are priced by their size and zone, new ones by the spec, and requested ones not at all', () => {
  const machines = [tracked('one', 'b', listed('large', 'b')), tracked('two', 'a', null), tracked('three', 'b', null)];
  const asked = { claim: { name: 'four', pool: 'web', zone: 'b' }, listed: null } as unknown as TrackedMachine;
  const prices = pricesOf(ABOUT, SPEC, [...machines, asked]);
  expect(prices?.machines).toEqual({ one: 73, two: 6, three: 7.3, four: 0 });
  expect(costOf(prices, ['one', 'two'])).toEqual({ perMonth: 79, currency: 'EUR' });
});

it("a machine without a zone is priced in the cloud's default zone", () => {
  const { spec } = aCloudRef({ zones: [], machine: { type: 'small' } });
  const block = spec.spec.cloud as never;
  const priceIn = (zone: string | null) => {
    const prices = pricesOf({ ...ABOUT, zone }, spec, []);
    return prices && priceOfNew(prices, block, 'managers', '');
  };
  expect([priceIn('a'), priceIn('b')]).toEqual([6, 7.3]);
});

it('a price that the cloud does not report is left unknown', () => {
  expect(pricesOf(undefined, SPEC, [])).toBeUndefined();
  const prices = pricesOf(ABOUT, SPEC, [tracked('one', 'a', listed('odd', 'a'))]);
  expect(costOf(prices, ['one'])).toBeNull();
});

it('a machine that belongs to no cluster is shown with its age and price', () => {
  const tags = { 'skep-owner': 'me', 'skep-cluster': 'old' };
  const why = (size: string) => orphansIn([listed(size, 'a', tags)], 'me', () => false)[0]?.why;
  expect(why('small')).toBe(
    'its cluster old no longer exists; created 2026-12-21T23:05:11Z; it costs 6.00 EUR a month',
  );
  expect(why('odd')).toBe('its cluster old no longer exists; created 2026-12-21T23:05:11Z');
});
