import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises';
import { endianness, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openWeb } from '../../src/web/open-web.ts';
import { createFindPeerProcess } from '../../src/web/peer-process.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { createWebHarness } from './support/web-harness.ts';

interface Program {
  readonly name: string;
  readonly uid?: number;
  readonly parent?: number;
  /** Inodes. Left out: skep may not see them. */
  readonly sockets?: readonly number[];
}

const ASKS = 7;
const OPEN = 8;
const TO_OTHERS = 9;
const LISTENS_HERE = 10;
const V4 = { here: '7f000001', any: '00000000', away: '0a000007' };
const V6 = { here: `${'0'.repeat(31)}1`, any: '0'.repeat(32), away: `20010db8${'0'.repeat(23)}7` };
const MAPPED = { here: `${'0'.repeat(20)}ffff7f000001`, any: V6.any, away: `${'0'.repeat(20)}ffff0a000007` };

/** A host on which the connection of inode `ASKS` leads to skep. */
async function aHost(programs: readonly Program[], uid = 0, { here, any, away } = V4): Promise<string> {
  const proc = await mkdtemp(join(tmpdir(), 'skep-proc-'));
  onTestFinished(() => removeFolder(proc));
  const end = (address: string, port: number) => {
    const bytes = Buffer.from(address, 'hex');
    if (endianness() === 'LE') bytes.swap32();
    return `${bytes.toString('hex')}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
  };
  const line = (local: string, remote: string, state: string, inode: number) =>
    `   0: ${local} ${remote} ${state} 00000000:00000000 00:00000000 00000000  ${uid}        0 ${inode} 1 0000 20 4 30 10 -1`;
  const lines = [
    line(end(here, 7_537), end(here, 50_000), '01', 1),
    line(end(here, 50_000), end(here, 7_537), '01', ASKS),
    line(end(any, 443), end(any, 0), '0A', OPEN),
    line(end(away, 443), end(away, 1_234), '01', TO_OTHERS),
    line(end(here, 9_229), end(here, 0), '0A', LISTENS_HERE),
  ];
  await mkdir(join(proc, 'net'));
  await writeFile(join(proc, 'net', here.length === 8 ? 'tcp' : 'tcp6'), `  sl  local_address\n${lines.join('\n')}\n`);
  for (const [index, { name, uid: user = uid, parent = 1, sockets }] of programs.entries()) {
    const folder = join(proc, String(index + 100));
    await mkdir(folder);
    const ids = `${user}\t`.repeat(4).trim();
    await writeFile(join(folder, 'status'), `Name:\t${name}\nPPid:\t${parent}\nUid:\t${ids}\nGid:\t${ids}\n`);
    if (sockets) await mkdir(join(folder, 'fd'));
    for (const inode of sockets ?? []) await symlink(`socket:[${inode}]`, join(folder, 'fd', String(inode)));
  }
  return proc;
}

const connection = (address = '127.0.0.1') => ({
  ...{ remoteAddress: address, remotePort: 50_000, localAddress: address, localPort: 7_537 },
});

describe('the peer process of a connection', () => {
  const curl = { name: 'curl', sockets: [ASKS] };
  it.each<[string, readonly Program[], number, boolean]>([
    ['curl', [curl], 1_000, false],
    ['curl beside a proxy of the same user', [curl, { name: 'nginx', sockets: [OPEN] }], 1_000, false],
    ['a browser that listens for its debugger', [{ name: 'chromium', sockets: [ASKS, LISTENS_HERE] }], 1_000, false],
    ['Prometheus', [{ name: 'prometheus', sockets: [ASKS, OPEN] }], 103, false],
    ['a request through ssh -L', [{ name: 'sshd', sockets: [ASKS, TO_OTHERS] }], 1_000, false],
    ['a proxy with an unknown name', [{ name: 'node', sockets: [ASKS, OPEN] }], 1_000, true],
    ['a proxy that forks for each request', [{ name: 'node', sockets: [ASKS, TO_OTHERS] }], 0, true],
    ['nginx behind another proxy', [{ name: 'nginx', sockets: [ASKS, LISTENS_HERE] }], 0, true],
    ['ssh -R, which forwards remote requests', [{ name: 'ssh', sockets: [ASKS] }], 1_000, true],
    ['a process that skep cannot see', [], 0, true],
  ])('%s', async (_, programs, uid, isForOthers) => {
    const find = createFindPeerProcess(await aHost(programs, uid));
    expect(await find(connection())).toMatchObject({ mayBeProxy: isForOthers });
  });

  it.each<[string, readonly Program[], number, boolean]>([
    ['a person', [{ name: 'bash' }, { name: 'curl' }, { name: 'ssh' }], 1_000, false],
    ['root, beside nginx whose workers have a user of their own', [{ name: 'curl' }, { name: 'nginx' }], 0, false],
    ['root, while haproxy runs as root', [{ name: 'haproxy' }, { name: 'curl' }], 0, true],
    ['prometheus', [{ name: 'prometheus' }, { name: 'prometheus-node' }], 103, false],
    ['www-data', [{ name: 'nginx' }, { name: 'php-fpm' }], 33, true],
    ['nobody', [{ name: 'mine' }], 65_534, true],
  ])('is identified by its user when skep cannot inspect it: %s', async (_, programs, uid, isForOthers) => {
    const workers = { name: 'nginx', uid: 33, parent: 101 };
    const find = createFindPeerProcess(await aHost([...programs, workers], uid));
    expect(await find(connection())).toMatchObject({ mayBeProxy: isForOthers });
  });

  it.each([
    ['::1', V6],
    ['::ffff:127.0.0.1', V4],
    ['::ffff:127.0.0.1', MAPPED],
  ])('is found by %s', async (address, family) => {
    const find = createFindPeerProcess(await aHost([curl], 1_000, family));
    expect(await find(connection(address))).toEqual({ description: 'curl of user 1000', mayBeProxy: false });
  });

  it('is unknown without /proc', async () => {
    expect(await createFindPeerProcess('/nowhere')(connection())).toMatchObject({ mayBeProxy: true });
  });
});

it.runIf(process.platform === 'linux')(
  'a local script has read access, but a local server that could be a proxy does not',
  async () => {
    const { needs } = await createWebHarness();
    const web = await openWeb({ host: '127.0.0.1', port: 0 }, needs, 'ada');
    onTestFinished(() => web?.close());
    const ask = `fetch('${web?.url}metrics').then(({ status }) => { console.log(status); process.exit(); })`;
    for (const [script, status] of [
      [ask, '200\n'],
      [`require('node:net').createServer().listen(0, () => ${ask})`, '401\n'],
    ] as const) {
      const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
      const [said] = await once(child.stdout, 'data');
      expect(String(said)).toBe(status);
    }
  },
);
