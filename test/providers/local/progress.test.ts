import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { readProgress } from '../../../src/docker/pull.ts';

describe('readProgress', () => {
  const read = (...lines: readonly object[]) =>
    readProgress(Readable.from(lines.map((line) => `${JSON.stringify(line)}\n`)) as unknown as IncomingMessage);

  it.each([
    ['in the format before API 1.48', { error: 'no such image' }],
    ['in the later format', { errorDetail: { message: 'no such image' } }],
  ])("throws the engine's error message: %s", async (_, line) => {
    await expect(read({ status: 'Pulling' }, line)).rejects.toThrow('no such image');
  });

  it('returns the name or ID of the loaded image', async () => {
    const told = ['Loaded image ID: sha256:abc\n', 'Loaded image: shop:1\n'].map((stream) => ({ stream }));
    await expect(read(...told)).resolves.toEqual(['sha256:abc', 'shop:1']);
  });

  it('resolves when the stream ends without an error', async () => {
    await expect(read({ status: 'Pulling' }, { status: 'Done' })).resolves.toEqual([]);
  });
});
