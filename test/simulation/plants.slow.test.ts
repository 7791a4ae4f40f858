import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, it } from 'vitest';
import { NEWEST_NODE } from '../support/newest-node.ts';
import { PLANTS } from './support/plants.ts';

/** The invariants that broke in the story of each. */
let replayed: Readonly<Record<string, { readonly planted: readonly string[]; readonly clean: readonly string[] }>>;
beforeAll(() => {
  const script = fileURLToPath(new URL('./plant-replay.mjs', import.meta.url));
  const ran = spawnSync(NEWEST_NODE, [script], { encoding: 'utf8' });
  expect(ran.status, ran.stderr).toBe(0);
  replayed = JSON.parse(ran.stdout);
});

it.each(PLANTS)('the search finds a planted bug: $what', ({ name, breaks }) => {
  const { invariant } = JSON.parse(readFileSync(new URL(`./fixtures/${name}.json`, import.meta.url), 'utf8'));
  expect(breaks).toContain(invariant);
  expect(replayed[name]?.planted).toContain(invariant);
  expect(replayed[name]?.clean).toEqual([]);
});
