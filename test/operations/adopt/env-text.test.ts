import fc from 'fast-check';
import { expect, it } from 'vitest';
import { readEnvFile } from '../../../src/compose/env-file.ts';
import { envText } from '../../../src/operations/adopt/stacks/env-text.ts';

it('values round-trip through an env file unchanged', () => {
  const value = fc.oneof(
    fc.string({ unit: fc.constantFrom(...'ab \'"\\$#={}\n\r\t0%`é'), maxLength: 12 }),
    fc.constantFrom('a$$b', "it's", 'x #y', '\\n', "\\'", '$HOME', '\\$A', '"', 'ends with \\'),
  );
  fc.assert(
    fc.property(fc.dictionary(fc.constantFrom('A', 'B_1', 'C'), value), (values) => {
      const remarks: string[] = [];
      const read = readEnvFile(Buffer.from(envText(values)), 'secrets.env', (text) => remarks.push(text));
      expect({ ...read }).toEqual({ ...values });
      expect(remarks).toEqual([]);
    }),
  );
});
