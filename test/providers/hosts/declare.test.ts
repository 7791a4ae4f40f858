import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { createDeclare } from '../../../src/providers/hosts/declare.ts';
import { documentOf } from '../../support/release/formats.ts';

const before = process.cwd();
let dir = '';
beforeEach(() => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'skep-declare-')));
  mkdirSync(join(dir, 'specs', 'team'), { recursive: true });
});
afterEach(() => {
  process.chdir(before);
  rmSync(dir, { recursive: true });
});

/** The configuration that ssh gets for a document in `specs/team`, when skep was started in `cwd`. */
function configOf(config: string, cwd: string): string | null | undefined {
  process.chdir(cwd);
  const text = [
    'apiVersion: skep/v1alpha1',
    'kind: ClusterSpec',
    'metadata: {name: demo}',
    'spec:',
    '  provider: hosts',
    '  managers: {count: 1}',
    `  hosts: {ssh: {config: "${config}", identityFile: "${config}"}, machines: [{name: m1, ssh: m1, pool: managers}]}`,
  ];
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  createDeclare(places, join(dir, 'specs'))({ spec: documentOf(text.join('\n')), path: 'team/demo.yaml' });
  const place = places.find('demo' as ClusterName, 'm1' as MachineId);
  expect(place?.ssh.identityFile).toBe(place?.ssh.config);
  return place?.ssh.config;
}

it('an SSH path is relative to its spec, regardless of the working directory', () => {
  writeFileSync(join(dir, 'specs', 'ssh.conf'), '');
  for (const cwd of ['/', dir, join(dir, 'specs')])
    expect(configOf('../ssh.conf', cwd)).toBe(join(dir, 'specs', 'ssh.conf'));
});

it('an SSH path that is relative to the working directory still works', () => {
  writeFileSync(join(dir, 'ssh.conf'), '');
  expect(configOf('ssh.conf', dir)).toBe(join(dir, 'ssh.conf'));
  expect(configOf('ssh.conf', '/')).toBe(join(dir, 'specs', 'team', 'ssh.conf'));
});

it.each([
  ['/etc/ssh/other', '/etc/ssh/other'],
  ['~/.ssh/other', join(homedir(), '.ssh/other')],
  ['%d/.ssh/other', '%d/.ssh/other'],
  ['none', 'none'],
])('the SSH path %s is not resolved against the spec', (written, path) => expect(configOf(written, '/')).toBe(path));
