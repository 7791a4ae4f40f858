import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { hostKeyFromTag, newHostKey } from '../../../src/providers/cloud/host-key.ts';
import { removeFolder } from '../../support/remove-folder.ts';

it('the host key tag of a machine contains the key that its sshd presents, in a format that every cloud accepts', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-key-'));
  onTestFinished(() => removeFolder(folder));
  for (let i = 0; i < 20; i += 1) {
    const { privateKey, publicKey, tag } = newHostKey();
    const file = join(folder, `key${i}`);
    writeFileSync(file, privateKey, { mode: 0o600 });
    expect(execFileSync('ssh-keygen', ['-y', '-f', file], { encoding: 'utf8' }).trim()).toBe(publicKey);
    expect(tag).toMatch(/^[a-z0-9-]{1,63}$/);
    expect(hostKeyFromTag(tag)).toBe(publicKey);
  }
});

it.each(['', 'a', 'A'.repeat(53), 'a'.repeat(53), '0'.repeat(53), `${newHostKey().tag}aaaaaaaa`])(
  'an invalid host key tag yields no key: "%s"',
  (tag) => expect(hostKeyFromTag(tag)).toBeNull(),
);
