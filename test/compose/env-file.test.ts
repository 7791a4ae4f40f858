import { describe, expect, it } from 'vitest';
import { readEnvFile } from '../../src/compose/env-file.ts';
import { ENV_VALUES } from '../support/env-values.ts';

const read = (text: string) => readEnvFile(Buffer.from(text), 'shop.env');
const windows = (text: string) => Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from(text, 'utf16le')]);

describe('an env file', () => {
  it.each(ENV_VALUES)('with %s is parsed as docker compose parses it', (_, file, value) => {
    expect(read(file).V).toBe(value);
  });

  it('may be UTF-16, as PowerShell writes it', () => {
    expect(readEnvFile(windows('V=ü\r\nW=2\r\n'), 'shop.env')).toEqual({ V: 'ü', W: '2' });
  });

  it.each([
    ['V=1\nnonsense', 'shop.env:2: expected NAME=value'],
    ['a b=1', 'shop.env:1: expected NAME=value'],
    [
      "W='it's'",
      'shop.env:1: unexpected text after the closing quote in the value of W: escape quotes inside the value with \\',
    ],
    ['V=1\n\nW="s3cret\nX=1', 'shop.env:3: unterminated quote in the value of W'],
    [`V=s3\${c-`, 'shop.env:1: the value of V has'],
    [
      `V=s3\${ cret}`,
      `shop.env:1: the value of V has a \${ that is not a valid variable reference; for a literal $ write $$`,
    ],
    [`V=\${W:?s3cret}`, 'shop.env:1: the value of V requires W, which has no value earlier in this file'],
    ['V=s3cret\0', 'shop.env:1: unexpected NUL byte'],
  ])('is rejected with the line and name, but without the value: %j', (text, message) => {
    expect(() => read(text)).toThrow(message);
    expect(() => read(text)).not.toThrow(/s3|cret/);
  });

  it('preserves a password with a $ that docker compose would truncate, and warns without the value', () => {
    const remarks: string[] = [];
    const hash = '$2y$05$abcdefgh';
    const values = readEnvFile(Buffer.from(`A=1\nV=${hash}\nW=x\${constructor}`), 'shop.env', (text) =>
      remarks.push(text),
    );
    expect(values).toEqual({ A: '1', V: hash, W: 'x' });
    expect(remarks).toEqual([
      'shop.env:2: the value of V has a $ before an undefined variable name; skep keeps both, but docker compose would drop them: write $$',
      'shop.env:3: the value of W references a variable that is not defined earlier in this file; substituting an empty string',
    ]);
  });

  it('is rejected when it is not text', () => {
    expect(() => readEnvFile(Buffer.from([0x56, 0x3d, 0xff]), 'shop.env')).toThrow('shop.env is not UTF-8 text');
  });
});
