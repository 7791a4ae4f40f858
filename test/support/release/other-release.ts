import { gunzipSync, gzipSync } from 'node:zlib';
import { readSwarmView } from '../../../src/model/swarm/read-swarm-view.ts';
import type { SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import type { Row } from '../../../src/providers/aws/table/row.ts';
import type { Table } from '../../../src/providers/aws/table/table.ts';

type Change = (value: unknown, name?: string) => unknown;

/** Nothing is added to these: users choose the keys of the first two, and the third is not read by a schema. */
const MAPS = ['labels', 'engineLabels', 'act'];

/** A value as a later release may write it: every object, at any depth, has one more field. */
export const grown: Change = (value, name = '') => {
  if (Array.isArray(value)) return value.map((item) => grown(item));
  if (value === null || typeof value !== 'object' || MAPS.includes(name)) return value;
  return { ...Object.fromEntries(Object.entries(value).map(([key, item]) => [key, grown(item, key)])), added: {} };
};

/** Fields of a look, an order and a report that items of an older release may lack. A common name has its parent's prefix. */
export const LATER = [
  'managers',
  'by',
  'peers',
  'hash',
  'security',
  'things',
  'engine.id',
  'poll.at',
  'publicAddress',
  'writers',
  'overlap',
  'compose',
  'compose.isRunning',
  'compose.mounts',
  'isReceived',
];

/** A value as an older release writes and reads it: without the fields that came later. */
const shrunk: Change = (value, name = '') => {
  if (Array.isArray(value)) return value.map((item) => shrunk(item));
  if (value === null || typeof value !== 'object' || MAPS.includes(name)) return value;
  if ('members' in value) return shrunkView(value as SwarmView);
  const parent = name === '' && 'look' in value && 'term' in value ? 'poll' : name;
  const known = Object.entries(value).filter(([key]) => !LATER.includes(key) && !LATER.includes(`${parent}.${key}`));
  return Object.fromEntries(known.map(([key, item]) => [key, shrunk(item, key)]));
};

/** A view without the fields that `readSwarmView` fills in. */
function shrunkView({ options: _, ...view }: SwarmView): object {
  const empty = { members: [{}], services: [{}], tasks: [{}] } as unknown as SwarmView;
  const { members, services, tasks } = readSwarmView(empty);
  const without = (items: readonly object[], [filledIn = {}]: readonly object[]): readonly object[] =>
    items.map((item) => Object.fromEntries(Object.entries(item).filter(([key]) => !(key in filledIn))));
  return {
    ...view,
    members: without(view.members, members),
    services: without(view.services, services),
    tasks: without(view.tasks, tasks),
  };
}

function changed(row: Row, change: Change): Row {
  const { body } = row;
  if (body === '') return row;
  if (typeof body === 'string') return { ...row, body: JSON.stringify(change(JSON.parse(body))) };
  return { ...row, body: gzipSync(JSON.stringify(change(JSON.parse(gunzipSync(body).toString())))) };
}

/** The table as an agent or controller of the next or the last minor release uses it. */
export function usedBy(release: 'next' | 'last', table: Table): Table {
  const isNext = release === 'next';
  const writer = isNext ? '0.5' : '0.3';
  return {
    ...table,
    writer,
    async read(keys, signal) {
      const rows = await table.read(keys, signal);
      return isNext ? rows : rows.map((row) => row && changed(row, shrunk));
    },
    write(key, row, condition, signal) {
      const said = changed(row, isNext ? grown : shrunk);
      const columns = { ...said.columns, writer, ...(isNext ? { added: 1 } : {}) };
      return table.write(key, { ...said, columns }, condition, signal);
    },
  };
}
