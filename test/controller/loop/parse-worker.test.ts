import { EventEmitter } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { createParser } from '../../../src/controller/loop/parse-worker.ts';

const PARSED = { documents: [], errors: [] };

/** Parses a file in a process that gets this share of a processor. `takesMs`: of the processor, until the thread answers. */
async function parseWith(share: number, takesMs: number) {
  const clock = createVirtualClock(0, async () => {
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  });
  const idle = { ref: () => {}, unref: () => {}, terminate: async () => 0 };
  const thread = Object.assign(new EventEmitter(), idle, {
    postMessage: () => void clock.sleep(takesMs / share).then(() => thread.emit('message', { parsed: PARSED })),
  });
  const startThread = () => {
    setImmediate(() => thread.emit('message', 'ready'));
    return thread as unknown as Worker;
  };
  const parser = createParser({
    ...{ timeoutMs: 1_000, clock, startThread },
    processorMs: () => clock.monotonic() * share,
  });
  let afterMs: number | null = null;
  const parsing = parser.parse('a.yaml', '').finally(() => {
    afterMs = clock.monotonic();
  });
  await clock.until(() => afterMs !== null, 60_000);
  const { errors } = await parsing;
  return { afterS: Math.floor(Number(afterMs) / 1_000), said: errors.map(({ message }) => message) };
}

describe('the parse timeout', () => {
  it('measures CPU time, so that a busy host does not fail a file', async () => {
    expect(await parseWith(0.02, 100)).toEqual({ afterS: 5, said: [] });
  });

  it.each([
    ['one second of CPU time', 1, 1],
    ['one second of CPU time, however long that takes', 0.2, 5],
    ['ten seconds in any case', 0.001, 10],
  ])('expires after %s', async (_, share, afterS) => {
    const said = ['the file takes longer than 1 s to parse; skep will retry'];
    expect(await parseWith(share, 60_000)).toEqual({ afterS, said });
  });
});
