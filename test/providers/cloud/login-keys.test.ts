import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/base/run-program.ts';
import { ON_CONTROLLER_HOST } from '../../../src/model/commands.ts';
import { describeProblem } from '../../../src/model/problem.ts';
import { createLoginKeys } from '../../../src/providers/cloud/login-keys.ts';
import { removeFolder } from '../../support/remove-folder.ts';
import { runAdvice } from '../../support/run-advice.ts';

const SSH = { user: null, identityFile: null, config: null, jump: null };

it('a user without an SSH key is shown how to create one, and new machines then accept it', async () => {
  const home = mkdtempSync(join(tmpdir(), 'skep-home-'));
  onTestFinished(() => removeFolder(home));
  mkdirSync(join(home, '.ssh'));
  const env = { HOME: home, PATH: process.env.PATH ?? '' };
  const keys = () => createLoginKeys(runProgram, env)(SSH, new AbortController().signal);
  const before = await keys();
  await runAdvice(before.ok ? '' : describeProblem(before.problem), ON_CONTROLLER_HOST.generateSshKey(), (line) =>
    promisify(execFile)('sh', ['-c', line], { env }),
  );
  expect(await keys()).toEqual({ ok: true, value: [expect.stringMatching(/^ssh-ed25519 /)] });
});
