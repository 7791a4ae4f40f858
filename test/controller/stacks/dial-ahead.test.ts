import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { dialAhead } from '../../../src/controller/stacks/dial-ahead.ts';

const NEVER = new AbortController().signal;

function dialTwo() {
  const streams: PassThrough[] = [];
  async function dial() {
    const stream = new PassThrough();
    streams.push(stream);
    return ok(stream);
  }
  const connections = dialAhead(dial, 2, NEVER);
  /** Returns the position of the connection among all that were opened. */
  const take = () =>
    connections.dial(NEVER).then((result) => result.ok && streams.indexOf(result.value as PassThrough));
  return { streams, take, close: connections.close };
}

describe('early dials', () => {
  it('start at once, and are each used once', async () => {
    const { streams, take } = dialTwo();
    expect(streams).toHaveLength(2);
    expect([await take(), await take(), await take()]).toEqual([0, 1, 2]);
  });

  it('are repeated if the connection fails before it is used', async () => {
    const { streams, take } = dialTwo();
    await nextTurn();
    streams[0]?.destroy(new Error('the server has rebooted'));
    await nextTurn();
    expect(await take()).toBe(2);
  });

  it('close only the connections that nobody took', async () => {
    const { streams, take, close } = dialTwo();
    await take();
    close();
    await nextTurn();
    expect(streams.map(({ destroyed }) => destroyed)).toEqual([false, true]);
  });

  it('report an unreachable node without a second attempt, and are cancelled by close', async () => {
    const signals: AbortSignal[] = [];
    const unreachable = fail({ kind: 'unreachable', what: 'w1', detail: 'no route' } as const);
    async function dial(signal: AbortSignal) {
      signals.push(signal);
      return unreachable;
    }
    const connections = dialAhead(dial, 1, NEVER);
    expect(await connections.dial(NEVER)).toBe(unreachable);
    connections.close();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  });
});
