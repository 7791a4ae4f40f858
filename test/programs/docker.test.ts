import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

const PROGRAM = fileURLToPath(new URL('../../programs/docker.js', import.meta.url));

function aFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skep-program-'));
  onTestFinished(() => removeFolder(folder));
  return folder;
}
/** @param path where the program finds `docker` */
function ask(path: string, request: object) {
  const input = JSON.stringify({ v: 1, owner: 'me', settings: { image: 'machine' }, ...request });
  // Files that others may not read are what some services of systemd make.
  const shell = `umask 077; exec "${process.execPath}" "${PROGRAM}"`;
  return JSON.parse(execFileSync('/bin/sh', ['-c', shell], { input, env: { PATH: path }, encoding: 'utf8' }));
}

it('the docker plugin reports a missing docker command', () => {
  expect(ask(aFolder(), { do: 'list' })).toEqual({
    error: { kind: 'refused', message: expect.stringContaining('cannot run docker') },
  });
});

it('the docker plugin gives a machine a private key that only root can read, and leaves other directories readable', () => {
  const folder = aFolder();
  // An engine that only copies. test/long/cloud-crashes.test.ts has a real one.
  const copy = `[ "$1" != cp ] || cp -Rp "$2" "${folder}/machine"`;
  const none = '[ "$1" != container ] || { echo No such container >&2; exit 1; }';
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin', 'docker'), `#!/bin/sh\n${none}\n${copy}\n`, { mode: 0o755 });
  const machine = { name: 'one', userData: '#cloud-config', tags: {} };
  ask(`${join(folder, 'bin')}:/usr/bin:/bin`, { do: 'create', machine });
  const modeOf = (...names: string[]): number => statSync(join(folder, 'machine', ...names)).mode & 0o777;
  expect(modeOf('lib', 'cloud', 'seed', 'nocloud', 'user-data')).toBe(0o600);
  expect([modeOf(), modeOf('lib')]).toEqual([0o755, 0o755]);
});

it('the docker plugin asks for a retry while another request holds the name and the container does not exist yet', () => {
  const folder = aFolder();
  const create = '[ "$1" != create ] || { echo "Conflict. The container name is already in use" >&2; exit 1; }';
  const none = '[ "$1" != container ] || { echo No such container >&2; exit 1; }';
  writeFileSync(join(folder, 'docker'), `#!/bin/sh\n${create}\n${none}\n`, { mode: 0o755 });
  const machine = { name: 'one', userData: '#cloud-config', tags: {} };
  expect(ask(`${folder}:/usr/bin:/bin`, { do: 'create', machine })).toMatchObject({ error: { kind: 'busy' } });
});

it.each(['Cannot connect to the Docker daemon', 'failed to connect to the docker API'])(
  'the docker plugin asks for a retry while the engine is unreachable: %s',
  (said) => {
    const folder = aFolder();
    writeFileSync(join(folder, 'docker'), `#!/bin/sh\necho ${said} >&2; exit 1\n`, { mode: 0o755 });
    expect(ask(folder, { do: 'list' })).toEqual({ error: { kind: 'busy', message: said } });
  },
);
