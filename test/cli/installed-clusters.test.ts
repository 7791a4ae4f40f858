import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { mentionsRunsOn } from '../../src/cli/remote/installed-clusters.ts';
import { realFiles } from '../../src/controller/loop/file-access.ts';

it('does not overlook an installed cluster whose spec another command replaces meanwhile', async () => {
  const specs = mkdtempSync(join(tmpdir(), 'skep-specs-'));
  const write = (text: string) => writeFileSync(join(specs, 'prod.yaml'), text);
  write('spec: {}');
  expect(await mentionsRunsOn(specs)).toBe(false);

  write('spec: {controller: {runsOn: Managers}}');
  const { readFile } = realFiles;
  const spy = vi
    .spyOn(realFiles, 'readFile')
    .mockImplementationOnce((...args) =>
      readFile(...args).finally(() => write('spec: {controller: {runsOn: Managers}, stacks: []}')),
    );
  onTestFinished(() => {
    spy.mockRestore();
    rmSync(specs, { recursive: true });
  });
  expect(await mentionsRunsOn(specs)).toBe(true);
});
