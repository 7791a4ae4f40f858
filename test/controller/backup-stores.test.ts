import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../src/base/run-program.ts';
import { createBackupStores } from '../../src/controller/backup-stores.ts';
import { aDesired } from '../support/planner/builders.ts';
import { put, temporaryDirectory } from './loop/support/specs.ts';

async function read(text: string, env = 'backup.env') {
  const place = temporaryDirectory();
  const specs = join(place, 'clusters');
  await put(join(specs, 'prod/backup.env'), text);
  await put(join(place, 'own.env'), text);
  const { spec } = aDesired({ spec: { provider: 'local', backups: { to: 'rest:http://store.example.com/', env } } });
  const stores = createBackupStores({ specs, env: {}, run: runProgram });
  const store = await stores.read({ spec, path: 'prod/shop.yaml' }, new AbortController().signal);
  return store.ok ? store.value : { problem: store.problem };
}

describe('repository credentials', () => {
  it.each([
    ['RESTIC_PASSWORD=plain\r\n', 'plain', undefined],
    ['RESTIC_PASSWORD=k9$$Tr4', 'k9$$Tr4', 'k9$Tr4'],
    ['RESTIC_PASSWORD=k9 #Tr4', 'k9 #Tr4', 'k9'],
    ['Tr4=x\nRESTIC_PASSWORD=k9$Tr4', 'k9$Tr4', 'k9x'],
    ['RESTIC_PASSWORD="k9\\tTr$$4"', 'k9\\tTr$$4', 'k9\tTr$4'],
    ["RESTIC_PASSWORD='k9$$ #Tr4' # a comment", 'k9$$ #Tr4', undefined],
    ['RESTIC_PASSWORD=k9${Tr4', 'k9${Tr4', undefined],
    [`MAIN=k9$$Tr4\nRESTIC_PASSWORD=\${MAIN}`, 'k9$$Tr4', 'k9$Tr4'],
  ])('pass the password of %j as written, next to the one that skep 0.6 used', async (text, password, legacy) => {
    const store = await read(text);
    expect(store).toMatchObject({ env: { RESTIC_PASSWORD: password } });
    expect('legacyPassword' in store ? store.legacyPassword : undefined).toBe(legacy);
  });

  it('keep the values of keys that were escaped for skep 0.6', async () => {
    const text = 'RESTIC_PASSWORD=x\nRESTIC_REST_USERNAME=ada # the login\nRESTIC_REST_PASSWORD=a$$b\n';
    expect(await read(text)).toMatchObject({ env: { RESTIC_REST_USERNAME: 'ada', RESTIC_REST_PASSWORD: 'a$b' } });
    expect(await read(text)).toMatchObject({
      warnings: ['2:22', '3:22'].map((at) => expect.stringContaining(`backup.env:${at}: `)),
    });
  });

  it.each([
    ['OTHER=secret', 'backup.env', 'backup.env:1:1: RESTIC_PASSWORD is required'],
    ['\nRESTIC_PASSWORD=', 'backup.env', 'backup.env:2:17: RESTIC_PASSWORD is empty'],
    [
      `RESTIC_PASSWORD=\${FROM_SHELL}`,
      'backup.env',
      'backup.env:1:17: RESTIC_PASSWORD refers to a variable that is not',
    ],
    ['RESTIC_PASSWORD=secret', 'none.env', 'none.env does not exist in '],
    ['RESTIC_PASSWORD=secret', '../../own.env', '../../own.env is outside of '],
  ])('are rejected for %j in %s', async (text, env, problem) => {
    expect(await read(text, env)).toEqual({ problem: expect.stringContaining(problem) });
  });
});
