import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../../../src/model/hash.ts';
import { exportChangedLayers, type LayerSource } from '../../../../src/operations/deploy/build/changed-layers.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';

const digestOf = (text: string): string => `sha256:${sha256(text)}`;
const pathOf = (text: string): string => `blobs/sha256/${sha256(text)}`;
const configOf = (layers: readonly string[]): string => JSON.stringify({ rootfs: { diff_ids: layers.map(digestOf) } });
const compress = (layer: string): string => `<${layer}>`;

/** As BuildKit does, it leaves an existing blob alone. */
const layoutOf = (layers: readonly string[]) => async (directory: string) => {
  function add(text: string) {
    if (!existsSync(join(directory, pathOf(text)))) writeFileSync(join(directory, pathOf(text)), text);
    return { mediaType: 'any', digest: digestOf(text), size: text.length };
  }
  const manifest = add(JSON.stringify({ config: add(configOf(layers)), layers: layers.map(compress).map(add) }));
  const annotations = { 'io.containerd.image.name': '<name>' };
  writeFileSync(join(directory, 'index.json'), JSON.stringify({ manifests: [{ ...manifest, annotations }] }));
};

/** After an export of the layers `empty`, `large` and `v1`. @param blobOf the form in which the engine stores a layer */
function anExporter(blobOf = compress) {
  const directory = mkdtempSync(join(tmpdir(), 'skep-layers-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const record = join(directory, 'record.json');
  const recorded = Object.entries({ empty: 32, large: 1e9, v1: 100 }).map(([layer, size]) => ({
    layer: digestOf(layer),
    path: pathOf(blobOf(layer)),
    size,
  }));
  writeFileSync(record, JSON.stringify(recorded));
  const caller = { clock: createFakeClock(), signal: new AbortController().signal };
  return async (layers: readonly string[], exportLayout: LayerSource['exportLayout'] = layoutOf(layers)) => {
    const source = { record, configDigest: digestOf(configOf(layers)), layers: layers.map(digestOf), exportLayout };
    const result = await exportChangedLayers(source, directory, caller);
    if (!result) return null;
    onTestFinished(result.archive.close);
    return [result.absentLayers, String(await buffer(result.archive.read(0).chunks)).match(/<\w+>/g)];
  };
}

describe('the export of changed layers', () => {
  it("omits the image's name and the layers of the last export, unless they recur above a change", async () => {
    const exported = anExporter();
    expect(await exported(['empty', 'large', 'v2'])).toEqual([2, ['<v2>']]);
    expect(await exported(['empty', 'large', 'v3', 'empty'])).toEqual([2, ['<empty>', '<v3>']]);
  });

  it('repeats the small last layers, which the nodes lack after a declined plan or an interrupted transfer', async () => {
    const exported = anExporter();
    await exported(['empty', 'large', 'v2']);
    expect(await exported(['empty', 'large', 'v2'])).toEqual([2, ['<v2>']]);
  });

  it('gives way to a whole export if it saves little, fails, yields another image, or the store is classic', async () => {
    const layers = ['empty', 'large', 'v2'];
    expect(await anExporter()(['other', 'v2'])).toBeNull();
    expect(await anExporter()(layers, () => Promise.reject(new Error('not supported')))).toBeNull();
    expect(await anExporter()(layers, layoutOf(['empty', 'large', 'edited']))).toBeNull();
    expect(await anExporter((layer) => layer)(layers)).toBeNull();
  });
});
