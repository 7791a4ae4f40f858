// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of env files
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { promptUser } from '../../../src/main/prompt-user.ts';
import { createRedactor } from '../../../src/operations/deploy/redaction.ts';
import { assignmentOf, valuesIn, withAssignment } from '../../../src/operations/deploy/release/env-edit.ts';

it('setting a variable gives it exactly that value, and changes only the variables that refer to it', () => {
  const file = Buffer.from('A=1\r\nexport KEY="two\nlines" # note\nURL=x://${KEY}\nB=\'2\'');
  const value = fc.string({ unit: fc.constantFrom(...'a1 \n\\"\'$#{}=é') });
  fc.assert(
    fc.property(value, (text) => {
      const edited = withAssignment(file, 'KEY', assignmentOf('KEY', text));
      expect({ ...valuesIn(edited) }).toEqual({ A: '1', KEY: text, URL: `x://${text}`, B: '2' });
    }),
  );
});

it('redaction replaces each line of a value, and leaves short words alone', () => {
  const { conceal, redact } = createRedactor();
  conceal({ KEY: 'first-line\nsecond-line', DEBUG: 'true', URL: 'x://first-line' });
  expect(redact('x://first-line is true\nsecond-line')).toBe('${URL} is true\n${KEY}');
});

it('the prompt for a secret does not echo it', async () => {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  const output = new PassThrough();
  const answer = promptUser('Value: ', new AbortController().signal, input, output, true);
  input.write('swordfish\r');
  expect([await answer, await text(output.end())]).toEqual(['swordfish', 'Value: \n']);
});
