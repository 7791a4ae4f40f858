import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ParameterSource } from '../../../../src/model/cluster-spec/aws-template.ts';
import { readSource } from '../../../../src/providers/aws/own-template/parameter-values.ts';
import { removeFolder } from '../../../support/remove-folder.ts';

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'skep-sources-'));
  mkdirSync(join(dir, 'specs', 'sites'), { recursive: true });
  const put = (name: string, content: string | Uint8Array) => writeFileSync(join(dir, name), content);
  put('specs/sites/beside', 'here\n');
  put('specs/above', 'two\nlines\r\n');
  put('outside', ' spaces stay ');
  put('empty', '');
  put('blank', '\n');
  put('longest', 'ä'.repeat(4_096));
  put('long', 'x'.repeat(4_097));
  put('huge', '');
  truncateSync(join(dir, 'huge'), 3 * 2 ** 30); // nothing is on the disk, and nobody reads as much at once
  put('binary', new Uint8Array([0xff, 0xfe, 0]));
  symlinkSync(join(dir, 'outside'), join(dir, 'specs', 'link'));
  execFileSync('mkfifo', [join(dir, 'pipe')]);
});
afterAll(() => removeFolder(dir));

const read = (source: ParameterSource) =>
  readSource(source, 'sites/edge.yaml', {
    specs: join(dir, 'specs'),
    variable: (name) => ({ SET: 'so', EMPTY: '', LONG: 'x'.repeat(4_097) })[name],
  });

describe('the source of a parameter', () => {
  it.each([
    ['beside', 'here'],
    ['../above', 'two\nlines'],
    ['../../outside', ' spaces stay '],
    ['../link', ' spaces stay '],
    ['../../longest', 'ä'.repeat(4_096)],
  ])('may be the file %s, relative to the spec', async (fromFile, value) => {
    expect(await read({ fromFile })).toEqual({ ok: true, value });
  });

  it('may be a file with an absolute path, or a variable', async () => {
    expect(await read({ fromFile: join(dir, 'outside') })).toEqual({ ok: true, value: ' spaces stay ' });
    expect(await read({ fromEnv: 'SET' })).toEqual({ ok: true, value: 'so' });
  });

  it.each([
    ['empty', /is empty/],
    ['blank', /is empty/],
    ['none', /does not exist in the controller's environment/],
    ['outside/below', /cannot be read \(ENOTDIR\)/],
    ['long', /longer than 4096 characters/],
    ['huge', /longer than 4096 characters/],
    ['binary', /not valid UTF-8/],
    ['pipe', /not a regular file/],
    ['specs', /not a regular file/],
  ])('is rejected if it is the file %s', async (file, why) => {
    const { problem } = (await read({ fromFile: join(dir, file) })) as { readonly problem: string };
    expect(problem).toMatch(why);
    expect(problem).toContain(file);
  });

  it.each([
    ['NONE', "the variable NONE does not exist in the controller's environment"],
    ['EMPTY', 'the variable EMPTY is empty'],
    ['LONG', 'the variable LONG is longer than 4096 characters'],
  ])('is rejected if it is the variable %s', async (fromEnv, problem) => {
    expect(await read({ fromEnv })).toEqual({ ok: false, problem });
  });
});
