import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterEach, describe, expect, it } from 'vitest';
import { createParser, inProcessParser, type SpecParser } from '../../src/controller/loop/parse-worker.ts';

const THREAD = new URL('../../dist/controller/loop/parse-worker-thread.js', import.meta.url);
const DEMO = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec: {provider: local, managers: {count: 1}, workers: [{name: web, count: 2}]}
`;
/** Quadratic in the library: 10 s. */
const SLOW = '}'.repeat(1_000_000);
/** Of the processor; a small file takes a tenth of it. */
const LIMIT_MS = 1_000;

let parser: SpecParser | null = null;
afterEach(() => parser?.close());

function open(onStart = () => {}): SpecParser {
  parser = createParser({
    timeoutMs: LIMIT_MS,
    startThread: (resourceLimits) => {
      onStart();
      return new Worker(THREAD, { resourceLimits });
    },
  });
  return parser;
}

describe('the parser thread', () => {
  it('returns the same result as the in-process parser, for strings and bytes', async () => {
    const expected = await inProcessParser.parse('demo.yaml', DEMO);
    expect(expected.documents[0]?.spec).not.toBeNull();
    expect(await open().parse('demo.yaml', DEMO)).toEqual(expected);
    expect(await parser?.parse('demo.yaml', Buffer.from(DEMO))).toEqual(expected);
  });

  it('ends when it is idle, and its successor has the same limits', async () => {
    const exits: Promise<unknown>[] = [];
    parser = createParser({
      timeoutMs: LIMIT_MS,
      idleMs: 10,
      startThread(resourceLimits) {
        const worker = new Worker(THREAD, { resourceLimits });
        exits.push(once(worker, 'exit'));
        return worker;
      },
    });
    await parser.parse('demo.yaml', DEMO);
    await exits[0];
    const [next, slow] = await Promise.all([parser.parse('demo.yaml', DEMO), parser.parse('slow.yaml', SLOW)]);
    expect([next.documents[0]?.name, exits.length]).toEqual(['demo', 2]);
    expect(slow.errors[0]?.message).toContain('takes longer than 1 s');
  });

  it('aborts a slow parse on time without blocking the main thread, and parses the next file', async () => {
    let starts = 0;
    const { parse } = open(() => starts++);
    await parse('first.yaml', DEMO);
    let beats = 0;
    const beating = setInterval(() => beats++, 10);
    const began = performance.now();
    const [slow, next] = await Promise.all([parse('slow.yaml', SLOW), parse('demo.yaml', DEMO)]);
    clearInterval(beating);
    expect(slow.errors).toEqual([
      {
        path: 'slow.yaml',
        line: 1,
        column: 1,
        message: 'the file takes longer than 1 s to parse; skep will retry',
      },
    ]);
    expect(next.documents[0]?.name).toBe('demo');
    expect(starts).toBe(2);
    expect(performance.now() - began).toBeGreaterThan(LIMIT_MS);
    expect(beats).toBeGreaterThan(10);
  });

  it("does not count time spent in the queue against a file's timeout", async () => {
    const { parse } = open();
    const results = await Promise.all([parse('a', SLOW), parse('b', SLOW), parse('demo.yaml', DEMO)]);
    expect(results.map((result) => result.errors.length)).toEqual([1, 1, 0]);
  });

  it('accepts a result that arrived in time while the main thread was busy', async () => {
    const { parse } = open();
    await parse('first.yaml', DEMO);
    const answer = parse('demo.yaml', DEMO);
    await new Promise((resolve) => setImmediate(resolve)); // the job is posted
    const began = performance.now();
    while (performance.now() - began < 2 * LIMIT_MS);
    expect((await answer).errors).toEqual([]);
  });

  it('survives a file that needs too much memory', async () => {
    parser = createParser({
      timeoutMs: 30_000,
      startThread: () =>
        new Worker(THREAD, { resourceLimits: { maxOldGenerationSizeMb: 48, maxYoungGenerationSizeMb: 8 } }),
    });
    const greedy = await parser.parse('greedy.yaml', `[${'[],'.repeat(340_000)}]`);
    expect(greedy.errors.map((c) => c.message)).toEqual(['the file takes too much memory to parse; skep will retry']);
    expect((await parser.parse('demo.yaml', DEMO)).documents[0]?.name).toBe('demo');
  });

  it('reports an error when it cannot start, and when it is closed', async () => {
    parser = createParser({ timeoutMs: LIMIT_MS, startThread: () => new Worker(new URL('file:///nowhere.js')) });
    expect((await parser.parse('demo.yaml', DEMO)).errors[0]?.message).toMatch(/^the file crashed the parser: /);
    await parser.close();
    expect((await parser.parse('demo.yaml', DEMO)).errors[0]?.message).toMatch(/closed/);
  });

  it('is restarted when it dies between two files', async () => {
    const threads: Worker[] = [];
    parser = createParser({
      timeoutMs: LIMIT_MS,
      startThread: () => threads[threads.push(new Worker(THREAD)) - 1] as Worker,
    });
    await parser.parse('demo.yaml', DEMO);
    await threads[0]?.terminate();
    expect((await parser.parse('demo.yaml', DEMO)).documents[0]?.name).toBe('demo');
    expect(threads).toHaveLength(2);
  });

  it('leaks no listeners when it is reused', async () => {
    const threads: Worker[] = [];
    parser = createParser({
      timeoutMs: LIMIT_MS,
      startThread: () => threads[threads.push(new Worker(THREAD)) - 1] as Worker,
    });
    await parser.parse('demo.yaml', DEMO);
    const listeners = () => ['message', 'error', 'exit'].map((name) => threads[0]?.listenerCount(name));
    const before = listeners();
    for (let i = 0; i < 20; i++) await parser.parse('demo.yaml', DEMO);
    expect(listeners()).toEqual(before);
  });

  it('settles pending requests when it is closed', async () => {
    const { parse, close } = open();
    const results = Promise.all([parse('a', SLOW), parse('b', DEMO)]);
    await close();
    for (const { errors } of await results) expect(errors[0]?.message).toMatch(/closed/);
  });
});
