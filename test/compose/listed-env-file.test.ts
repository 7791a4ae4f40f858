import { expect, it } from 'vitest';
import { describeEnvFileError } from '../../src/compose/listed-env-file.ts';

/** Each is refused by docker 28.2, which repeats what stands there. */
it.each<[string, Buffer | string, string]>([
  ['saved as Latin-1', Buffer.from('A=1\nPW=Käse4711', 'latin1'), 'app.env:2 is not UTF-8 text'],
  ['saved by PowerShell', Buffer.from('\uFEFFPW=4711', 'utf16le'), 'app.env:1 is not UTF-8 text'],
  ['a value on two lines', '# mine\n\nPW="correct\nhorse battery 4711"', 'app.env:4: expected NAME=value'],
  ['no name', ' =4711', 'app.env:1: expected NAME=value'],
  ['export', 'export PW=4711', 'app.env:1: expected NAME=value'],
  ['a long line', `A=1\r\nPW=${'4711'.repeat(20_000)}`, 'app.env:2 is longer than 64 kB'],
  ['an error that only a later docker version reports', 'PW=4711\nNAME_ONLY\n', 'docker cannot read app.env'],
])('an error in an env_file is reported with its line number, but without the content: %s', (_, text, told) => {
  const mistake = describeEnvFileError(Buffer.from(text), 'app.env');
  expect(mistake).toContain(told);
  expect(mistake).not.toMatch(/4711|52 55|horse/);
});
