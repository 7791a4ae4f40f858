import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { CliError } from '../../src/base/exit.ts';
import { readParameterFile } from '../../src/spec-files/parameter-file.ts';
import { removeFolder } from '../support/remove-folder.ts';

describe('a parameter file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-'));
  afterAll(() => removeFolder(folder));
  function read(text: string) {
    writeFileSync(join(folder, 'values'), text);
    return readParameterFile('values', folder);
  }

  it.each([
    ['Title="a # b"', 'a # b'],
    ['Title=a  # note', 'a'],
    ['Title=pa$$word#1\\n', 'pa$$word#1\\n'],
    ['Title=', ''],
    ['Title=  # note', ''],
    ['Title=# a', '# a'],
    ['Title = #fff', '#fff'],
    ['\uFEFFTitle=a\r\n', 'a'],
    ['{"Title": 1.10}', '1.10'],
    ['{"Title": "\\"1.10"}', '"1.10'],
    ['{"Parameters": {"Title": [80, true]}, "Tags": {}}', '80,true'],
    ['["Title=a=b"]', 'a=b'],
    [
      '[{"ParameterKey": "Title", "ParameterValue": 12345678901234567890}, {"ParameterKey": "B", "UsePreviousValue": true}]',
      '12345678901234567890',
    ],
  ])('with %j has the value %j', async (text, value) => {
    expect(await read(text)).toEqual(new Map([['Title', value]]));
  });

  it.each([
    [`{\n "Title": 'madeUp'}`, '2:11: invalid JSON'],
    ['{"Title": "madeUp",}', '1:20: invalid JSON'],
    ['["madeUp", ', '1:12: invalid JSON'],
    ['{"Title": null}', '1:11: expected a string'],
    ['{"Title": {"madeUp": 1}}', '1:11: expected a string'],
    ['[{"Key": "Title", "Value": "madeUp"}]', '1:2: expected an object with ParameterKey'],
    ['[{"ParameterKey": "Title", "Value": "madeUp"}]', '1:2: expected an object with ParameterKey'],
    ['[null]', '1:2: expected an object'],
    ['["A=1", "madeUp"]', '1:9: expected "NAME=VALUE"'],
    ['A=1\nmadeUp', '2:1: expected NAME=value'],
    ['A="madeUp', '1:3: unterminated quote'],
  ])('with %j is refused at %s, without the value', async (text, expected) => {
    const error = await read(text).catch((thrown) => thrown);
    expect(error).toBeInstanceOf(CliError);
    expect(error.message).toContain(`values:${expected}`);
    expect(error.message).not.toContain('madeUp');
  });
});
