import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { withConnectAhead } from '../../../src/providers/remote/ssh/connect-ahead.ts';

function aTunnel({ failures = 0 } = {}) {
  const streams: PassThrough[] = [];
  let attempts = 0;
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  async function open(): Promise<PassThrough> {
    if (attempts++ < failures) throw new Error('the Docker engine just stopped');
    const stream = new PassThrough();
    streams.push(stream);
    return stream;
  }
  return { ...withConnectAhead(open, ended), streams, end };
}

const settle = () => new Promise(setImmediate);

describe('a stream that was opened ahead', () => {
  it('goes to the next caller only', async () => {
    const { connectAhead, connect, streams } = aTunnel();
    connectAhead();
    connectAhead();
    expect(streams).toHaveLength(1);
    const taken = await Promise.all([connect(), connect()]);
    expect(taken.map((stream) => streams.indexOf(stream as PassThrough))).toEqual([0, 1]);
  });

  it('is replaced if it has broken meanwhile', async () => {
    const { connectAhead, connect, streams } = aTunnel();
    connectAhead();
    await settle();
    streams[0]?.destroy(new Error('reset'));
    expect(await connect()).toBe(streams[1]);
  });

  it('is replaced if it could not be opened', async () => {
    const { connectAhead, connect, streams } = aTunnel({ failures: 1 });
    connectAhead();
    await settle();
    expect(await connect()).toBe(streams[0]);
  });

  it('closes with its connection if nobody took it', async () => {
    const { connectAhead, streams, end } = aTunnel();
    connectAhead();
    end();
    await settle();
    expect(streams[0]?.destroyed).toBe(true);
  });
});
