import { describe, expect, it } from 'vitest';

const { prerequisitesOf } = await import(new URL('prerequisites.mjs', import.meta.url).href);

const NODES = ['node-image --tar bookworm', 'node-image --tar forky'];

describe('the prerequisites of a row', () => {
  it.each([
    ['process', []],
    ['long/drains', NODES],
    ['real/https', [...NODES, 'https-tools.sh']],
    ['real/installed', [...NODES, 'host-packages', 'manager-image']],
    ['real/init', [...NODES, 'host-packages', 'manager-image', 'host-packages-29.sh']],
  ])('are only what %s uses', (test, expected) => {
    expect(prerequisitesOf({ test })).toEqual(expected);
  });
});
