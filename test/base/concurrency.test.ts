import { describe, expect, it } from 'vitest';
import { runTaskGroup } from '../../src/base/concurrency.ts';

describe('concurrent tasks', () => {
  const until = (signal: AbortSignal, ended: string[], name: string) =>
    new Promise<void>((resolve) => {
      const end = (): void => void setTimeout(() => resolve(void ended.push(name)), 5);
      if (signal.aborted) end();
      else signal.addEventListener('abort', end, { once: true });
    });

  it('exit when they are aborted', async () => {
    const stop = new AbortController();
    const ended: string[] = [];
    const run = runTaskGroup(stop.signal, (inner) => [until(inner, ended, 'a'), until(inner, ended, 'b')]);
    stop.abort();
    await run;
    expect(ended).toEqual(['a', 'b']);
  });

  it('are aborted when one fails, and the error is thrown after all have exited', async () => {
    const ended: string[] = [];
    const fault = new Error('a fault');
    const run = runTaskGroup(new AbortController().signal, (inner) => [
      Promise.reject(fault),
      until(inner, ended, 'b'),
    ]);
    await expect(run).rejects.toBe(fault);
    expect(ended).toEqual(['b']);
  });
});
