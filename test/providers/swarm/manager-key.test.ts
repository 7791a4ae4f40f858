import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import nacl from 'tweetnacl';
import { describe, expect, it } from 'vitest';
import { unlockKeyFile } from '../../../src/providers/swarm/manager-key.ts';

/** That real engines take what comes out is shown by test/long/recover.test.ts. */
describe('the key file of a manager', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const UNLOCK = Buffer.alloc(32, 7);
  const unlockKey = `SWMKEY-1-${UNLOCK.toString('base64').replace(/=+$/, '')}`;
  const DEK = Buffer.alloc(32, 9);
  const record = (...fields: readonly (readonly [number, Uint8Array])[]): string =>
    Buffer.concat(fields.map(([tag, data]) => Buffer.concat([Buffer.of(tag, data.length), data]))).toString('base64');

  /** As swarmkit writes them: headers in the head of the PEM. */
  const withHead = (pem: string, head: readonly string[]): string => pem.replace('\n', `\n${head.join('\n')}\n\n`);
  const nonce = Buffer.alloc(24, 3);
  const sealed = record([0x12, nacl.secretbox(DEK, nonce, UNLOCK)], [0x1a, nonce]);
  const algorithm = Buffer.of(0x08, 0x01).toString('latin1');
  const withAlgorithm = Buffer.from(algorithm + Buffer.from(sealed, 'base64').toString('latin1'), 'latin1');
  const locked = withHead(
    privateKey
      .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: UNLOCK.toString('latin1') })
      .toString(),
    ['kek-version: 12', `raft-dek: ${withAlgorithm.toString('base64')}`],
  );

  it('is decrypted with the unlock key, including the Raft keys in its header', () => {
    const plain = unlockKeyFile(locked, unlockKey) ?? '';
    expect(plain).toMatch(/^-----BEGIN PRIVATE KEY-----\nkek-version: 0\nraft-dek: .+\n\n/);
    expect(plain).toContain(`raft-dek: ${record([0x12, DEK])}\n`);
    const bare = plain.replace(/\n[\s\S]*?\n\n/, '\n');
    expect(createPublicKey(bare).equals(publicKey)).toBe(true);
  });

  it('is unchanged if it is not locked', () => {
    const plain = unlockKeyFile(locked, unlockKey) ?? '';
    expect(unlockKeyFile(plain, unlockKey)).toBe(plain);
  });

  it.each([
    ['another key', `SWMKEY-1-${Buffer.alloc(32, 8).toString('base64')}`],
    ['half a key', unlockKey.slice(0, 30)],
  ])('is not decrypted by %s', (_, other) => {
    expect(unlockKeyFile(locked, other)).toBe(null);
  });
});
