import { expect, it } from 'vitest';
import type { CloudBlock } from '../../src/model/cluster-spec/cloud-schema.ts';
import type { InfrastructureView } from '../../src/model/observed.ts';
import type { Forecast } from '../../src/model/plan.ts';
import { plannedCost, plannedCostText } from '../../src/model/planned-cost.ts';
import { costOf, type Prices } from '../../src/model/prices.ts';

const PRICES: Prices = {
  ...{ currency: 'EUR', sizeIn: 'type', machines: { one: 5, two: 5 } },
  sizes: { small: { a: 5, b: 6 }, large: { '': 20 } },
};
const BLOCK = { machine: { type: 'small' }, pools: { big: { type: 'large' } } } as unknown as CloudBlock;

const grow = (id: string, pool: string, zone: string) => ({ kind: 'grow-pool', machines: [{ id, pool, zone }] });
const remove = (machine: string) => ({ kind: 'remove-machine', machine });

function plan(steps: readonly object[], over: { readonly isCut?: boolean; readonly prices?: Prices | undefined } = {}) {
  const { isCut = false, prices = PRICES } = over;
  const view = {
    machines: [{ id: 'one' }, { id: 'two' }],
    ...('prices' in over ? { prices: over.prices } : { prices }),
  };
  const cost = plannedCost(
    { batches: [steps], isCut } as never as Forecast,
    view as never as InfrastructureView,
    BLOCK,
  );
  return cost && plannedCostText(cost);
}

it('a plan reports the monthly cost of its machines', () => {
  expect(plan([grow('three', 'web', 'b'), grow('four', 'big', 'a')])).toBe(
    'Costs 36.00 EUR a month, 26.00 more than now.',
  );
  expect(plan([remove('one')])).toBe('Costs 5.00 EUR a month, 5.00 less than now.');
});

it('a plan omits the cost if nothing changes or a price is unknown', () => {
  expect(plan([])).toBeNull();
  expect(plan([grow('three', 'web', 'a'), remove('one')])).toBeNull();
  expect(plan([grow('three', 'web', 'x')])).toBeNull();
  expect(plan([remove('one')], { isCut: true })).toBeNull();
  expect(plan([remove('one')], { prices: undefined })).toBeNull();
});

it('machines have a total cost only if every price is known', () => {
  expect(costOf(PRICES, ['one', 'two'])).toEqual({ perMonth: 10, currency: 'EUR' });
  expect(costOf(PRICES, ['one', 'three'])).toBeNull();
  expect(costOf(PRICES, [])).toBeNull();
  expect(costOf(undefined, ['one'])).toBeNull();
});
