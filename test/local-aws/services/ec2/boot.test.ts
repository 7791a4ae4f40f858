import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { removeFolder } from '../../../support/remove-folder.ts';

const BOOT = new URL('../../../../manifests/instances/boot.sh', import.meta.url);

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'skep-boot-'));
  for (const each of ['lib/cloud/instance', 'log', 'skep', 'dev'])
    mkdirSync(join(directory, each), { recursive: true });
});
afterEach(() => removeFolder(directory));

/**
 * Boots in a directory, without systemd, and with a file in the place of the metadata service. A disk is any file there.
 *
 * @param meanwhile a command that runs beside the boot
 */
function boot(userData: string, meanwhile = ''): void {
  writeFileSync(join(directory, 'lib/cloud/instance/user-data.txt'), userData, { mode: 0o755 });
  const script = readFileSync(BOOT, 'utf8')
    .replaceAll('/var/', `${directory}/`)
    .replaceAll('/opt/', `${directory}/`)
    .replaceAll('-b /dev/', `-e ${directory}/dev/`)
    .replaceAll('systemctl', 'no-systemctl')
    .replace(/\| curl .*/, `>${directory}/said`)
    .replace('exec "$@"', 'wait');
  expect(script).not.toMatch(/curl|169\.254/);
  execFileSync('sh', ['-c', `${meanwhile}\n${script}`]);
}

it('a user data failure is reported without the sh -x trace, which contains secrets', () => {
  boot('#!/bin/sh -x\ntoken=$(echo SWMTKN-1)\necho joining\n[ "$token" = other ]\n');
  expect(readFileSync(join(directory, 'log/cloud-init-output.log'), 'utf8')).toContain('+ [ SWMTKN-1 = other ]');
  expect(readFileSync(join(directory, 'said'), 'utf8')).toBe('exit code 1\njoining\n');
});

it('user data can see the volumes that are attached at launch', () => {
  writeFileSync(join(directory, 'skep/volumes.txt'), 'f\nk');
  const [first, second] = ['sdf', 'sdk'].map((name) => join(directory, 'dev', name));
  boot(`#!/bin/sh\n[ -e ${first} ] && [ -e ${second} ]\n`, `(sleep 0.3; touch ${first}; sleep 0.3; touch ${second}) &`);
  expect(existsSync(join(directory, 'said')), 'it failed').toBe(false);
});
