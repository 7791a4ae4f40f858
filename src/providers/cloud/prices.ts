import { type CloudBlock, choicesOf } from '../../model/cluster-spec/cloud-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { MANAGERS } from '../../model/ids.ts';
import { priceOfNew } from '../../model/planned-cost.ts';
import type { Cost, Prices } from '../../model/prices.ts';
import type { Catalog, PluginMachine, Size } from './program/protocol.ts';
import type { TrackedMachine } from './track-machines.ts';

/** A year has 8,760 hours. */
const HOURS_PER_MONTH = 730;

/** Some clouds cap the monthly price below the sum of its hours. Null if the cloud reports no price. */
const monthlyPriceOf = ({ perHour, perMonth }: Size): number | null =>
  perMonth ?? (perHour && perHour * HOURS_PER_MONTH);

const isOfferedIn = (zone: string | null, size: Size): boolean =>
  zone === null || size.zone === null || size.zone === zone;

/** A machine's cost. Null if unknown. */
export function costOfMachine(catalog: Catalog, { size, zone }: Pick<PluginMachine, 'size' | 'zone'>): Cost | null {
  const found = catalog.sizes.find((entry) => entry.name === size && isOfferedIn(zone, entry));
  const perMonth = found ? monthlyPriceOf(found) : null;
  return found?.currency && perMonth !== null ? { perMonth, currency: found.currency } : null;
}

/** The prices of a cluster's current and potential machines. Undefined if the plugin reports none. */
export function pricesOf(
  catalog: Catalog | undefined,
  { spec }: ClusterSpec,
  machines: readonly TrackedMachine[],
): Prices | undefined {
  const block = spec.cloud as CloudBlock;
  const sizeIn = catalog?.sizeIn ?? null;
  const currency = catalog?.sizes.find((size) => size.currency !== null)?.currency ?? null;
  if (catalog === undefined || sizeIn === null || currency === null) return undefined;
  const pools = [MANAGERS, ...spec.workers.map(({ name }) => name)];
  const declared = pools.flatMap((pool) => choicesOf(block, pool).map((settings) => String(settings[sizeIn])));
  const names = new Set([...declared, ...machines.flatMap(({ listed }) => listed?.size ?? [])]);
  const sizes: Record<string, Record<string, number>> = {};
  for (const size of catalog.sizes) {
    const perMonth = monthlyPriceOf(size);
    if (!names.has(size.name) || perMonth === null || size.currency !== currency) continue;
    sizes[size.name] = { ...sizes[size.name], [size.zone ?? '']: perMonth };
  }
  const defaultZone = catalog.zone === null ? {} : { zone: catalog.zone };
  const prices: Prices = { currency, sizeIn, ...defaultZone, sizes, machines: {} };
  const entries = machines.flatMap(({ claim: { name, pool, zone, id }, listed }) => {
    // A machine that was never created costs nothing.
    if (listed === null && id === undefined) return [[name, 0] as const];
    // A machine that is being created has no size yet.
    const price = listed?.size
      ? (costOfMachine(catalog, listed)?.perMonth ?? null)
      : priceOfNew(prices, block, pool, zone);
    return price === null ? [] : [[name, price] as const];
  });
  return { ...prices, machines: Object.fromEntries(entries) };
}
