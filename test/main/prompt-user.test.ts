import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { promptUser } from '../../src/main/prompt-user.ts';

describe('a question to a person', () => {
  const terminal = () => Object.assign(new PassThrough(), { isTTY: true });
  const ask = (input: ReturnType<typeof terminal>, signal = new AbortController().signal) =>
    promptUser('Sure? ', signal, input, new PassThrough());

  it('has the line that was typed for an answer', async () => {
    const input = terminal();
    input.write('yes\n');
    expect(await ask(input)).toBe('yes');
  });

  it('that was interrupted is answered, and not like that of a script', async () => {
    const closed = terminal();
    closed.end();
    expect(await ask(closed)).toBe('');
    expect(await ask(terminal(), AbortSignal.abort())).toBe('');
  });

  it('is not put to a script', async () => {
    expect(await ask(Object.assign(terminal(), { isTTY: false }))).toBeNull();
  });
});
