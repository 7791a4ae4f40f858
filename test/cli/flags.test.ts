import { expect, it } from 'vitest';
import * as flags from '../../src/cli/flags.ts';

const PARSERS = Object.entries(flags).filter(([name]) => name.startsWith('parse'));

it.each(PARSERS)('%s throws or returns a value, because commander converts null to an empty string', (_, parse) => {
  for (const text of ['off', 'none', 'null', '', '0', '0s', '1', '30s', 'a:1', 'a=b']) {
    let value: unknown = 'refused';
    try {
      value = (parse as (text: string, before: readonly []) => unknown)(text, []);
    } catch {}
    expect(value ?? `null for ${text}`).toBe(value);
  }
});
