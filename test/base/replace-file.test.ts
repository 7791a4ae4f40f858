import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createFile, replaceFile } from '../../src/base/replace-file.ts';
import { removeFolder } from '../support/remove-folder.ts';

it.each([
  ['replaceFile', replaceFile],
  ['createFile', createFile],
])('%s removes only the temporary file that a killed writer of the same file left', async (_, write) => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-replace-'));
  onTestFinished(() => removeFolder(directory));
  const { pid: exited } = spawnSync('true');
  const kept = [`.backup.env.${process.ppid}.1.tmp`, `.other.env.${exited}.1.tmp`, '.backup.env.tmp'];
  for (const name of [`.backup.env.${exited}.2.tmp`, ...kept]) writeFileSync(join(directory, name), '');
  await write(join(directory, 'backup.env'), 'PASSWORD=secret\n');
  expect(readdirSync(directory).sort()).toEqual([...kept, 'backup.env'].sort());
});
