import { type CloudBlock, choicesOf, settingsOf } from '../../model/cluster-spec/cloud-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { nearest } from '../../model/cluster-spec/suggest.ts';
import { expand } from '../../model/desired.ts';
import type { MachinePreflight } from '../../model/hosts/survey.ts';
import { priceOfNew } from '../../model/planned-cost.ts';
import { costText, type Prices } from '../../model/prices.ts';
import { pricesOf } from './prices.ts';
import type { About } from './program/protocol.ts';

const trouble = (machine: string, saw: string, cure: string): MachinePreflight => ({
  machine,
  level: 'trouble',
  saw,
  cure,
});
const passed = (machine: string, saw: string): MachinePreflight => ({ machine, level: 'ok', saw, cure: null });

/** Checks a cluster spec against the cloud's catalog, and estimates its cost. Skips anything that the catalog omits. */
export function checkCatalog(about: About, spec: ClusterSpec): readonly MachinePreflight[] {
  const block = spec.spec.cloud as CloudBlock;
  const { pools } = expand(spec, { path: '', line: 1, commit: null });
  return [
    ...checkZones(about, block),
    ...checkSizes(about, block, pools),
    ...checkImages(about, block, pools),
    ...estimateCost(about, spec, pools),
  ];
}

type Pools = ReturnType<typeof expand>['pools'];

function checkZones(
  { zones, networks }: About,
  { zones: wanted, publicSwarm }: CloudBlock,
): readonly MachinePreflight[] {
  const missing = wanted.filter((zone) => zones?.includes(zone) === false);
  if (missing.length > 0)
    return [trouble('zones', `unknown location ${missing.join(', ')}`, `choose from ${zones?.join(', ')}`)];
  if (networks === null || publicSwarm) return [];
  const isShared = networks.some((network) => wanted.every((zone) => network.includes(zone)));
  const several = networks.map((network) => network.join(', ')).join('; or ');
  if (!isShared) return [trouble('zones', `${wanted.join(', ')} share no private network`, `choose from ${several}`)];
  return [passed('zones', 'machines communicate over a private network')];
}

function checkSizes(
  { sizeIn, sizes, zone: usual }: About,
  block: CloudBlock,
  pools: Pools,
): readonly MachinePreflight[] {
  if (sizeIn === null || sizes.length === 0) return [];
  const names = [...new Set(sizes.map(({ name }) => name))];
  const exams = pools.flatMap(({ name, zones }): readonly MachinePreflight[] => {
    const wanted = choicesOf(block, name).map((settings) => settings[sizeIn]);
    const wrong = wanted.filter((size) => !names.includes(String(size)));
    if (wrong.length > 0) return wrong.map((size) => unknownChoice('size', sizeIn, size, names));
    const there = sizes.filter((each) => wanted.includes(each.name));
    const open = there.filter(({ available }) => available !== false);
    const all = zones.length > 0 ? zones : [usual].flatMap((zone) => zone ?? []);
    const without = all.filter((zone) => !open.some((each) => each.zone === null || each.zone === zone));
    if (without.length === 0) return [];
    const saw = `${wanted.join(', ')} ${wanted.length > 1 ? 'are' : 'is'} not available in ${without.join(', ')}`;
    const places = [...new Set(open.flatMap(({ zone }) => zone ?? []))].join(', ');
    if (without.length === all.length)
      return [trouble('sizes', saw, places === '' ? 'choose another one, or wait' : `available in ${places}`)];
    const rest = all.filter((zone) => !without.includes(zone)).join(', ');
    return [{ machine: 'sizes', level: 'warning', saw, cure: `new machines are created in ${rest}` }];
  });
  return dedupeExams(exams);
}

function checkImages({ imageIn, images }: About, block: CloudBlock, pools: Pools): readonly MachinePreflight[] {
  if (imageIn === null || images === null) return [];
  const chosen = pools.map(({ name }) => settingsOf(block, name)[imageIn]);
  return dedupeExams(
    chosen.flatMap((image) => (images.includes(String(image)) ? [] : unknownChoice('image', imageIn, image, images))),
  );
}

/** Removes duplicates, because pools often have the same problem. */
const dedupeExams = (exams: readonly MachinePreflight[]): readonly MachinePreflight[] => [
  ...new Map(exams.map((each) => [each.saw, each])).values(),
];

function unknownChoice(
  what: 'size' | 'image',
  setting: string,
  value: unknown,
  names: readonly string[],
): MachinePreflight {
  const saw = value === undefined ? `spec.cloud.machine.${setting} is required` : `${what} ${value} does not exist`;
  const near = nearest(String(value), names);
  return trouble(`${what}s`, saw, near === null ? `choose from ${names.join(', ')}` : `did you mean ${near}?`);
}

function estimateCost(about: About, spec: ClusterSpec, pools: Pools): readonly MachinePreflight[] {
  const block = spec.spec.cloud as CloudBlock;
  const prices = pricesOf(about, spec, []);
  if (prices === undefined) return [];
  const least = costOfAll(prices, block, pools, ({ count, range }) => range?.min ?? count);
  const most = costOfAll(prices, block, pools, ({ count, range }) => range?.max ?? count);
  if (least === null || most === null) return [];
  const text = costText({ perMonth: most, currency: prices.currency });
  return [passed('price', least === most ? text : `${least.toFixed(2)} to ${text}`)];
}

/** Returns null if a price is unknown. */
function costOfAll(
  prices: Prices,
  block: CloudBlock,
  pools: Pools,
  count: (pool: Pools[number]) => number,
): number | null {
  const each = pools.flatMap((pool) =>
    Array.from({ length: count(pool) }, (_, i) =>
      priceOfNew(prices, block, pool.name, pool.zones[i % pool.zones.length] ?? ''),
    ),
  );
  return each.reduce((sum, price) => (sum === null || price === null ? null : sum + price), 0 as number | null);
}
