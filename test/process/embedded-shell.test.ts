// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is the text of a TypeScript file
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { put, temporaryDirectory } from '../controller/loop/support/specs.ts';

describe('the check of shell scripts inside TypeScript', () => {
  it.each([
    ['reports an unquoted variable with its line', '$1', 1, /clean\.ts:3: SC2086 in cleanScript/],
    ['accepts a correct script with interpolations', '"$1"', 0, /^$/],
  ])('%s', async (_, argument, status, output) => {
    const directory = temporaryDirectory();
    const lines = [
      'export const cleanScript = (path: string) => `',
      'if [ -e ${path} ]; then',
      `ls ${argument}`,
      'fi`;',
    ];
    await put(join(directory, 'clean.ts'), lines.join('\n'));
    const checker = join(import.meta.dirname, '../env/embedded-shell.mjs');
    const result = spawnSync(process.execPath, [checker, directory], { encoding: 'utf8' });
    expect(result).toMatchObject({ status, stdout: expect.stringMatching(output), stderr: '' });
  });
});
