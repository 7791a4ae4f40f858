import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type BackupMetadata,
  openEncryptedBackup,
  writeEncryptedBackup,
} from '../../../src/operations/swarm-backup/encrypted-backup.ts';
import { readKey } from '../../../src/operations/swarm-backup/key.ts';
import { aSwarmArchive } from '../../cli/support/swarm-archive.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const SECRET = 'planted-secret-of-the-swarm';
const about = {
  cluster: 'demo',
  swarmId: 'swarm1',
  machine: 'demo-managers-0001',
  address: '10.88.0.1',
  engineVersion: '28.5.2',
  madeAt: '2026-11-21T14:02:11.000Z',
} as BackupMetadata;

let dir = '';
let path = '';
const key = randomBytes(32);
const content = Buffer.concat([Buffer.from(SECRET.repeat(50)), randomBytes(300_000)]);
const write = (state: Readable = Readable.from([content.subarray(0, 1_000), content.subarray(1_000)])) =>
  writeEncryptedBackup(path, key, about, state);

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'skep-seal-'));
  path = join(dir, 'a.skepbackup');
});
afterEach(() => removeFolder(dir));

describe('a backup file', () => {
  it('decrypts to the original data on every read', async () => {
    await write();
    const sealed = await openEncryptedBackup(path, key);
    expect(sealed.metadata).toEqual(about);
    for (let i = 0; i < 2; i++) expect((await buffer(sealed.state())).equals(content)).toBe(true);
  });

  it('skips the login shell output that an earlier skep version stored at its start', async () => {
    const tar = aSwarmArchive();
    await write(Readable.from([Buffer.from('Welcome to w1\nswa'), Buffer.from('rm is here\n'), tar]));
    expect((await buffer((await openEncryptedBackup(path, key)).state())).equals(tar)).toBe(true);
  });

  it('is readable only by its owner, reveals no plaintext, and differs on every write', async () => {
    await write();
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    const first = await readFile(path);
    for (const word of [SECRET, 'demo', 'swarm1']) expect(first.includes(word)).toBe(false);
    await rm(path);
    await write();
    expect((await readFile(path)).subarray(9, 200).equals(first.subarray(9, 200))).toBe(false);
  });

  it.each([
    ['magic', 0, 'is not a backup'],
    ['version', 8, 'is not a backup'],
    ['nonce', 12, 'another key'],
    ['length', 21, 'another key'],
    ['content', 5_000, 'another key'],
    ['tag', -1, 'another key'],
  ] as const)('is rejected when one bit of its %s is flipped', async (_, at, words) => {
    await write();
    const bytes = await readFile(path);
    const i = at < 0 ? bytes.length + at : at;
    bytes[i] = (bytes[i] ?? 0) ^ 1;
    await writeFile(path, bytes);
    await expect(openEncryptedBackup(path, key)).rejects.toThrow(words);
  });

  it.each([1, 16, 100, 5_000])('is rejected when its last %i bytes are missing', async (missing) => {
    await write();
    const bytes = await readFile(path);
    await writeFile(path, bytes.subarray(0, bytes.length - missing));
    await expect(openEncryptedBackup(path, key)).rejects.toThrow(/another key|is not a backup/);
  });

  it('is rejected with the wrong key, or when it is empty', async () => {
    await write();
    await expect(openEncryptedBackup(path, randomBytes(32))).rejects.toThrow('another key');
    await writeFile(path, '');
    await expect(openEncryptedBackup(path, key)).rejects.toThrow('is not a backup');
  });

  it('fails to decrypt completely when it is modified after being opened', async () => {
    await write();
    const sealed = await openEncryptedBackup(path, key);
    const bytes = await readFile(path);
    bytes[bytes.length - 20] = (bytes[bytes.length - 20] ?? 0) ^ 1;
    await writeFile(path, bytes);
    await expect(buffer(sealed.state())).rejects.toThrow();
  });

  it('never overwrites an existing file, and is removed after a failed write', async () => {
    await writeFile(path, 'mine');
    await expect(write()).rejects.toThrow('EEXIST');
    expect(await readFile(path, 'utf8')).toBe('mine');
    await rm(path);
    const broken = Readable.from(
      (async function* () {
        yield content;
        throw new Error('the engine went away');
      })(),
    );
    await expect(write(broken)).rejects.toThrow('went away');
    await expect(stat(path)).rejects.toThrow('ENOENT');
  });
});

describe('a key file', () => {
  it.each([
    ['32 bytes', key],
    ['hex', `${key.toString('hex')}\n`],
    ['base64', `${key.toString('base64')}\n`],
  ])('may contain %s', async (_, text) => {
    await writeFile(path, text);
    expect((await readKey(path)).equals(key)).toBe(true);
  });

  it.each(['', 'secret', key.toString('hex').slice(2), randomBytes(33)])(
    'is rejected with any other content',
    async (text) => {
      await writeFile(path, text);
      await expect(readKey(path)).rejects.toThrow('does not contain a valid key');
      await expect(readKey(path)).rejects.not.toThrow('secret\n');
    },
  );
});
