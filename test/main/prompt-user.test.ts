import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { promptUser } from '../../src/main/prompt-user.ts';

describe('a user prompt', () => {
  const terminal = () => Object.assign(new PassThrough(), { isTTY: true });
  const ask = (input: ReturnType<typeof terminal>, signal = new AbortController().signal) =>
    promptUser('Sure? ', signal, input, new PassThrough());

  it('returns the typed line', async () => {
    const input = terminal();
    input.write('yes\n');
    expect(await ask(input)).toBe('yes');
  });

  it('distinguishes an interruption from non-interactive input', async () => {
    const closed = terminal();
    closed.end();
    expect(await ask(closed)).toBe('');
    expect(await ask(terminal(), AbortSignal.abort())).toBe('');
  });

  it('is not shown to a script', async () => {
    expect(await ask(Object.assign(terminal(), { isTTY: false }))).toBeNull();
  });
});
