import { readdirSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ConnectionLost } from '../../../src/docker/connection-lost.ts';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { storeArchive } from '../../../src/docker/image-archive.ts';
import { shipImage } from '../../../src/docker/ship-image.ts';
import { END_OF_TAR, symlinkEntry, tarEntry } from '../../../src/docker/tar.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const [NAME, OLD] = ['127.0.0.1:0/shop/amd64:new', '127.0.0.1:0/shop/amd64:old'];
const LOADED = 'sha256:1';
/** A layer that is worth a search. */
const LARGE = 'L';
const fileOf = (path: string, content: string) => tarEntry(path, Buffer.from(content), 0o644);

/** As Docker 20.10 exports an image: a repeated layer is a link to the first. */
function tarOf(layers: readonly string[], exported = layers): Buffer {
  const files = layers.flatMap((layer, i) => {
    if (layers.indexOf(layer) < i) return symlinkEntry(`${i}/layer.tar`, `../${layers.indexOf(layer)}/layer.tar`);
    return exported.includes(layer)
      ? fileOf(`${i}/layer.tar`, `<layer ${layer}>`.padEnd(layer === LARGE ? 300_000 : 0))
      : [];
  });
  const manifest = [{ Config: 'config.json', Layers: layers.map((_, i) => `${i}/layer.tar`) }];
  const config = fileOf('config.json', JSON.stringify({ rootfs: { diff_ids: layers } }));
  const index = fileOf('index.json', JSON.stringify({ manifests: [{ digest: LOADED }] }));
  return Buffer.concat([
    ...files,
    ...config,
    ...fileOf('manifest.json', JSON.stringify(manifest)),
    ...index,
    END_OF_TAR,
  ]);
}

async function store(tar: Buffer) {
  const directory = await mkdtemp(join(tmpdir(), 'skep-'));
  onTestFinished(() => removeFolder(directory));
  const archive = await storeArchive(Readable.from([tar]), directory);
  onTestFinished(archive.close);
  expect(readdirSync(directory)).toEqual([]);
  return archive;
}

/** How the engine answers a load of these layers: null for success. */
type Outcome = (
  sent: readonly string[],
  attempt: number,
) => 'incomplete' | 'disk full' | 'dropped' | 'dropped late' | 'aborted' | null;

/**
 * Ships to an engine with the containerd image store.
 * @param others the engine's newer images
 */
async function ship(
  layers: readonly string[],
  has: readonly string[],
  outcomeOf: Outcome = () => null,
  others: Readonly<Record<string, readonly string[]>> = {},
  previous?: string,
  absentLayers = 0,
) {
  const images = new Map([...Object.entries(others), [OLD, has]]);
  const loads: string[][] = [];
  /** The time limits of the listings. */
  const listings: unknown[] = [];
  const interrupt = new AbortController();
  const engine = {
    async call({ method, path, query, limitMs }: EngineCall, signal: AbortSignal) {
      signal.throwIfAborted();
      if (path === '/images/json') listings.push(limitMs);
      if (path === '/images/json') return [...images.keys()].map((name, i) => ({ RepoTags: [name], Created: -i }));
      const [, image = '', action] = /^\/images\/(.+?)(?:\/(json|tag))?$/.exec(decodeURIComponent(path)) ?? [];
      if (!images.has(image)) throw new EngineError(404, 'No such image');
      if (method === 'DELETE') images.delete(image);
      if (action === 'tag') images.set(`${query?.repo}:${query?.tag}`, images.get(image) ?? []);
      return { RootFS: { Layers: images.get(image) }, RepoTags: image === LOADED ? [] : [image] };
    },
    async stream({ body }: EngineCall) {
      const text = gunzipSync(await buffer(body as Readable)).toString();
      loads.push([...text.matchAll(/<layer (\w)>/g)].map(([, layer]) => layer as string));
      const outcome = outcomeOf(loads.at(-1) ?? [], loads.length);
      if (outcome === 'dropped') throw new ConnectionLost('socket hang up');
      images.set(LOADED, outcome === 'incomplete' ? [] : layers);
      if (outcome === 'aborted') interrupt.abort();
      if (outcome === 'dropped late' || outcome === 'aborted') throw new ConnectionLost('socket hang up');
      const failure = `Error unpacking image ${LOADED}: write /var/lib/docker/a: no space left on device\n`;
      const lines = [`Loaded image ID: ${LOADED}\n`, ...(outcome === 'disk full' ? [failure] : [])];
      return Readable.from(lines.map((stream) => `${JSON.stringify({ stream })}\n`));
    },
  } as unknown as Engine;
  const fake = createFakeClock();
  // The pauses before a repeated transfer pass at once. The watch for a stalled one stays.
  const sleep = (ms: number, signal?: AbortSignal) =>
    [1_000, 3_000, 10_000].includes(ms) ? Promise.resolve() : fake.sleep(ms, signal);
  const caller = { clock: { ...fake, sleep }, signal: interrupt.signal };
  const whole = await store(tarOf(layers));
  let wholeExports = 0;
  async function exportWhole() {
    wholeExports += 1;
    return whole;
  }
  const partial = { absentLayers, whole: exportWhole };
  const read = (omitted: number) => whole.read(Math.max(omitted, absentLayers));
  const archive = absentLayers > 0 ? { ...whole, read, partial } : whole;
  const run = () =>
    shipImage(
      engine,
      { name: NAME, id: LOADED, previous, archive: async () => archive, isCleanedAfterAbort: true },
      caller,
    );
  const result = await run().catch((error: Error) => error.message);
  return { loads, listings, images, run, result, wholeExports };
}

describe('shipping an image', () => {
  it.each([
    ['abc', '', 'abc'],
    ['abc', 'abx', 'c'],
    ['abc', 'xbc', 'abc'],
    ['abc', 'abcd', ''],
    ['abca', 'abx', 'ac'],
  ])('with the layers %s to a node that has %j sends %j, and only once', async (layers, has, sent) => {
    const { loads, images, run } = await ship([...layers], [...has]);
    expect(await run()).toBe(0);
    expect([loads, images.get(NAME)]).toEqual([[[...sent]], [...layers]]);
  });

  it.each([
    ['Lab', [], 'c'],
    ['x', [120_000], 'Lac'],
  ])('whose predecessor has the layers %j lists the images with the limits %j', async (has, limits, sent) => {
    const { loads, listings } = await ship([...'Lac'], [...has], undefined, {}, OLD);
    expect([listings, loads]).toEqual([limits, [[...sent]]]);
  });

  it('sends all layers if the engine could not use its own', async () => {
    const { loads, images } = await ship([...'abc'], [...'ab'], (sent) => (sent.length < 3 ? 'incomplete' : null));
    expect([loads, images.get(NAME)]).toEqual([[['c'], [...'abc']], [...'abc']]);
  });

  it.each(['shop', 'blog'])('finds the layers behind 30 newer images of the stack %s', async (stack) => {
    const others = Array.from({ length: 30 }, (_, i) => [`127.0.0.1:0/${stack}/amd64:${i}`, [...'ax']]);
    const { loads } = await ship([...'aLc'], [...'aLx'], undefined, Object.fromEntries(others));
    expect(loads).toEqual([['c']]);
  });

  it.each([
    ['incomplete', ['c', 'abc']],
    ['disk full', ['c']],
  ] as const)('removes an image that the engine could not unpack: %s', async (outcome, sent) => {
    const { result, images, loads } = await ship([...'abc'], [...'ab'], () => outcome);
    expect([result, [...images.keys()]]).toEqual([expect.stringContaining('could not unpack'), [OLD]]);
    expect(loads.map((layers) => layers.join(''))).toEqual(sent);
  });

  it.each(['dropped late', 'aborted'] as const)('removes an image whose load was interrupted: %s', async (outcome) => {
    const { result, images } = await ship([...'abc'], [...'ab'], () => outcome);
    expect([result, [...images.keys()]]).toEqual(['socket hang up', [OLD]]);
  });

  it('does not trust the unnamed image that an interrupted load has left', async () => {
    const { result, images } = await ship([...'abc'], [], () => 'disk full', { [LOADED]: [...'abc'] });
    expect([result, images.has(NAME)]).toEqual([expect.stringContaining('no space left'), false]);
  });

  it.each([
    ['', 'abc'],
    ['ab', 'c'],
  ])('repeats an interrupted transfer to a node that has %j', async (has, sent) => {
    const { loads, images } = await ship([...'abc'], [...has], (_, attempt) => (attempt < 3 ? 'dropped' : null));
    expect([loads.map((layers) => layers.join('')), images.has(NAME)]).toEqual([[sent, sent, sent], true]);
  });

  it('gives up if the connection keeps dropping, and never sends more than the difference', async () => {
    const { loads, result } = await ship([...'abc'], [...'ab'], () => 'dropped');
    expect([result, loads]).toEqual(['socket hang up', [['c'], ['c'], ['c'], ['c']]]);
  });
});

describe('an exported image', () => {
  it('is rejected if it lacks a layer, or is cut off', async () => {
    await expect(store(tarOf([...'ab'], ['b']))).rejects.toThrow('lacks 0/layer.tar');
    await expect(store(tarOf([...'ab']).subarray(0, 2_000))).rejects.toThrow('truncated');
  });
});

it.each([
  [['a', 'b'], {}, ['c'], 0],
  [['a'], { '127.0.0.1:0/shop/amd64:other': ['a', 'b'] }, ['c'], 0],
  [['a'], {}, ['b', 'c'], 1],
])(
  'an archive without its first layers is exported whole only if the engine lacks one: %j, %j',
  async (has, others, sent, count) => {
    const { loads, wholeExports } = await ship(['a', 'b', 'c'], has, undefined, others, OLD, 2);
    expect([loads, wholeExports]).toEqual([[sent], count]);
  },
);
