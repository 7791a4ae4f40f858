import { minCountOf } from '../../../../src/model/cluster-spec/pool-count.ts';
import { MANAGERS } from '../../../../src/model/ids.ts';
import type { Dice } from '../../../../src/simulation/dice.ts';
import type { NewHost } from '../../../../src/simulation/scenario.ts';
import { anInitSpec } from '../../../support/hosts/init-spec.ts';
import { drawSpec, type Written } from '../draw-spec.ts';

type Line = NonNullable<Written['spec']['hosts']>['machines'][number];

/** What a document on hosts declares, and the servers that exist. */
export interface Fleet {
  readonly spec: Written;
  readonly hosts: readonly NewHost[];
}

const OLD = '26.1.5';
export const NEW = '28.5.2';
const ZONES = ['fsn', 'nbg', 'hel'] as const;
/** The greatest size of a pool. Larger pools cost more and find little more. */
const MOST = 4;

/** Draws a cluster like any other, but on servers: with as many lines as its pools count, and some more. */
export function drawFleet(dice: Dice, name: string): Fleet {
  const { pick, chance } = dice;
  const { spec, ...document } = drawSpec(dice, name);
  const { simulated: _s, engine: _e, ...rest } = spec;
  const workers = (spec.workers ?? []).map((pool) => ({ ...pool, count: Math.min(MOST, minCountOf(pool.count)) }));
  const managers = spec.managers?.count ?? 1;
  const machines = [
    ...linesFor(dice, MANAGERS, managers + pick([0, 0, 1, 2])),
    ...workers.flatMap((pool) => linesFor(dice, pool.name, pool.count + pick([0, 0, 1]))),
    ...linesFor(dice, null, pick([0, 0, 1, 1, 2])),
  ];
  const engine = chance(0.5) ? {} : { version: OLD };
  const others = chance(0.15) ? pick(['another-swarm', 'another-owner', 'runs'] as const) : null;
  const owned = machines.findLast(({ pool }) => pool !== MANAGERS);
  return {
    spec: { ...document, spec: { ...rest, provider: 'hosts', workers, engine, hosts: { machines } } },
    hosts: machines.map((line) => ({
      name: line.name,
      zone: line.zone ?? 'fsn',
      engineVersion: OLD,
      ...(others && line === owned && { of: others }),
    })),
  };
}

/** The server that an operator adds later. */
const UNLISTED = 's9';

/** Half of the seeds. Another choice would change the schedules of the failed seeds in fixed-seeds.json. */
export const startsFromInit = (seed: number): boolean => [1, 3, 4, 7].includes(seed % 8);

/** Draws a cluster as `skep init` declares it: without a spare server, and with `health.replace: false`. */
export function drawInitFleet({ pick }: Dice, name: string): Fleet {
  const [managers, workers] = pick([
    [1, 0],
    [1, 1],
    [1, 1],
    [3, 0],
    [3, 0],
    [3, 1],
    [3, 2],
  ] as const);
  const names = Array.from({ length: managers + workers }, (_, i) => `s${i + 1}`);
  return {
    spec: withEngine(anInitSpec(name, names.slice(0, managers), names.slice(managers)), OLD),
    hosts: [...names, UNLISTED].map((host) => ({ name: host, zone: 'default', engineVersion: OLD })),
  };
}

/** The edit of a later `skep init`: the third server makes three managers, and any other replaces the first one. */
export function withNewServer(doc: Written): Written {
  const lines = linesOf(doc);
  const added = { name: UNLISTED, ssh: UNLISTED, pool: MANAGERS };
  if (lines.length !== 2) return withLines(doc, [added, ...lines.slice(1)]);
  const managers = [...lines.map((line) => ({ ...line, pool: MANAGERS })), added];
  return withLines(withSpec(doc, { managers: { count: 3 } }), managers);
}

function linesFor({ pick }: Dice, pool: string | null, count: number): readonly Line[] {
  return Array.from({ length: count }, (_, i) => {
    const name = `${pool ?? 'spare'}${i + 1}`;
    return { name, ssh: `${name}.example.com`, zone: pick(ZONES), ...(pool !== null && { pool }) };
  });
}

type Spec = Written['spec'];
const withSpec = (doc: Written, change: Partial<Spec>): Written => ({ ...doc, spec: { ...doc.spec, ...change } });

export const linesOf = ({ spec }: Written): readonly Line[] => spec.hosts?.machines ?? [];

export const withEngine = (doc: Written, version: string): Written => withSpec(doc, { engine: { version } });

/** skep restarts servers that need it, and removes images from full disks. */
export const withCare = (doc: Written): Written =>
  withSpec(doc, { care: { reboot: 'WhenNeeded', images: { above: '50%', unusedFor: '20s' } } });

/** skep also repairs what nodes do not reach. */
export const withNetworkRepair = (doc: Written): Written =>
  withSpec(doc, { care: { ...doc.spec.care, network: 'Mend' } });

/** Limits each pool to the lines that it has. Otherwise the parser would refuse the document. */
function withLines(doc: Written, machines: readonly Line[]): Written {
  const most = machines.filter(({ pool }) => pool === MANAGERS).length;
  if (most === 0) return doc;
  const wanted = doc.spec.managers?.count ?? 1;
  const count = ([7, 5, 3] as const).find((some) => some <= Math.min(wanted, most)) ?? (1 as const);
  const managers = { ...doc.spec.managers, count };
  let spares = machines.filter(({ pool }) => pool === undefined).length;
  const workers = (doc.spec.workers ?? []).map((pool) => {
    const own = machines.filter((line) => line.pool === pool.name).length;
    const count = Math.min(minCountOf(pool.count), own + spares);
    spares -= Math.max(0, count - own);
    return { ...pool, count };
  });
  return withSpec(doc, { managers, workers, hosts: { ...doc.spec.hosts, machines: [...machines] } });
}

/** Removes the line of a host. */
export function withoutOne({ pick }: Dice, doc: Written): Written {
  const lines = linesOf(doc);
  const gone = pick(lines);
  return withLines(
    doc,
    lines.filter((line) => line !== gone),
  );
}

/** Gives the pools other sizes, as far as there are lines. */
export function rescaled({ pick }: Dice, doc: Written): Written {
  const workers = (doc.spec.workers ?? []).map((pool) => ({ ...pool, count: pick([0, 1, 2, 3, MOST]) }));
  const managers = { ...doc.spec.managers, count: pick([1, 3, 5] as const) };
  return withLines(withSpec(doc, { managers, workers }), linesOf(doc));
}

/** Moves a host to another pool. */
export function moved({ pick }: Dice, doc: Written): Written {
  const lines = linesOf(doc);
  const pools = (doc.spec.workers ?? []).map(({ name }) => name);
  const one = pick(lines);
  const to = pick([...pools, MANAGERS, undefined]);
  const { pool: _, ...rest } = one;
  const there = to === undefined ? rest : { ...rest, pool: to };
  return withLines(
    doc,
    lines.map((line) => (line === one ? there : line)),
  );
}
