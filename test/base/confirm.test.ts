import { describe, expect, it, vi } from 'vitest';
import { confirm } from '../../src/base/confirm.ts';

describe('confirm', () => {
  it.each([
    ['y', 'confirmed'],
    [' YES ', 'confirmed'],
    ['', 'declined'],
    ['yep', 'declined'],
    [null, 'no-terminal'],
  ])('takes %j as the answer to a y/N question: %s', async (answer, result) => {
    const ask = vi.fn(async () => answer);
    expect(await confirm({ ask }, 'Push?')).toBe(result);
    expect(ask).toHaveBeenCalledWith('Push? [y/N] ');
  });

  it.each([
    [' prod ', 'confirmed'],
    ['Prod', 'declined'],
    ['y', 'declined'],
    [null, 'no-terminal'],
  ])('takes %j for the word prod: %s', async (answer, result) => {
    const ask = vi.fn(async () => answer);
    expect(await confirm({ ask }, 'Type its name', 'prod')).toBe(result);
    expect(ask).toHaveBeenCalledWith('Type its name: ');
  });
});
