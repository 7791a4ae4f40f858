import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { backupNotices } from '../../../src/controller/status/backups.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { obey } from '../../support/obey.ts';
import { createBench } from '../support/cli-context.ts';
import { aStatus, putStatus } from '../support/status-builder.ts';

type Backup = NonNullable<StatusFile['status']['backups']>[number];

async function aPlace(over: Partial<Backup> = {}, answer: string | null = 'yes') {
  const bench = await createBench({ ask: async () => answer });
  const times = ['2026-01-03T02:00:00.000Z', '2026-01-02T02:00:00.000Z'];
  const db = {
    service: 'shop_db',
    state: 'Good',
    because: '',
    lastGoodAt: times[0] ?? null,
    bytes: 7,
    restorable: times,
  };
  await putStatus(bench.dir, aStatus('prod', { backups: [{ ...db, ...over } as Backup] }));
  const intents = async () => {
    const folder = join(bench.dir, '.skep/intents');
    const names = await readdir(folder).catch(() => []);
    return Promise.all(names.map(async (name) => JSON.parse(await readFile(join(folder, name), 'utf8')).intent));
  };
  return { ...bench, intents };
}

describe('skep restore', () => {
  it('shows what is lost, asks, and leaves the newest backup to the controller', async () => {
    const { run, stdout, intents } = await aPlace();
    expect(await run('restore', 'prod', 'shop_db')).toBe(0);
    expect(stdout.text()).toMatch(
      /restore the backup of 2026-01-03 02:00:00 UTC beside .*what was written in the \S+ since/s,
    );
    expect(await intents()).toMatchObject([{ kind: 'restore', service: 'shop_db', from: Date.UTC(2026, 0, 3, 2) }]);
  });

  it('takes the last good one when newer ones are much smaller', async () => {
    const { run, intents } = await aPlace({ state: 'Shrank', lastGoodAt: '2026-01-02T02:00:00.000Z' });
    expect(await run('restore', 'prod', 'shop_db')).toBe(0);
    expect(await intents()).toMatchObject([{ from: Date.UTC(2026, 0, 2, 2) }]);
  });

  it('takes the last one before a time', async () => {
    const { run, intents } = await aPlace();
    expect(await run('restore', 'prod', 'shop_db', '--at', '2026-01-02T18:00Z')).toBe(0);
    expect(await intents()).toMatchObject([{ from: Date.UTC(2026, 0, 2, 2) }]);
  });

  it.each([
    [['shop_db', '--at', 'yesterday'], 'is no time'],
    [['shop_db', '--at', '2025-01-01T00:00Z'], 'the oldest backup of shop_db is of 2026-01-02'],
    [['shop_bd'], '(allowed: shop_db)'],
    [['shop_db', '--undo'], 'there is none to take back'],
    [['shop_db', '--to', 'w9'], 'there is no node w9 (allowed: '],
  ])('refuses %j', async (args, why) => {
    const { run, stderr, intents } = await aPlace();
    expect(await run('restore', 'prod', ...args)).toBe(2);
    expect(stderr.text()).toContain(why);
    expect(await intents()).toEqual([]);
  });

  it('takes the last one back, as it has said before', async () => {
    const { run, stdout, intents } = await aPlace({ restored: '2026-01-02T02:00:00.000Z' });
    expect(await run('restore', 'prod', 'shop_db')).toBe(0);
    const type = (line: string) => run(...line.split(' ').slice(1));
    expect(await obey(stdout.text(), SKEP.undoRestore('prod', 'shop_db'), type)).toBe(0);
    expect((await intents()).map(({ from }) => from)).toEqual(expect.arrayContaining([undefined]));
  });

  it('says that a service stops while its files are restored', async () => {
    const { run, stdout, intents } = await aPlace({ way: 'files' });
    expect(await run('restore', 'prod', 'shop_db')).toBe(0);
    expect(stdout.text()).toContain('stop the service for some seconds, and put the new files in their place');
    expect(await intents()).toHaveLength(1);
  });

  it('does nothing without a yes', async () => {
    const { run, intents } = await aPlace({}, null);
    expect(await run('restore', 'prod', 'shop_db')).not.toBe(0);
    expect(await intents()).toEqual([]);
  });
});

describe('skep backup with a service', () => {
  it('leaves the request', async () => {
    const { run, intents } = await aPlace();
    expect(await run('backup', 'prod', 'shop_db')).toBe(0);
    expect(await intents()).toMatchObject([{ kind: 'save', service: 'shop_db' }]);
  });

  it('asks before a much smaller one counts as good', async () => {
    const { run, stdout, intents } = await aPlace(
      { state: 'Shrank', because: 'it has 2 kB, and the last good one 1 MB: skep keeps both' },
      'no',
    );
    expect(await run('backup', 'prod', 'shop_db')).not.toBe(0);
    expect(stdout.text()).toContain('take that for good: it has 2 kB, and the last good one 1 MB\n');
    expect(await intents()).toEqual([]);
  });

  it('is taken as the notice about a much smaller one prints it', async () => {
    const { run, intents } = await aPlace({ state: 'Shrank' });
    const shrank = { service: 'shop_db', state: 'Shrank', because: '', lastGoodAt: null, bytes: 2 } as const;
    const [notice] = backupNotices('prod', [shrank]);
    const type = (line: string) => run(...line.split(' ').slice(1));
    expect(await obey(notice?.cure ?? '', SKEP.backUp('prod', 'shop_db'), type)).toBe(0);
    expect(await intents()).toMatchObject([{ kind: 'save', service: 'shop_db' }]);
  });

  it('still wants a key without one', async () => {
    const { run, stderr } = await aPlace();
    expect(await run('backup', 'prod')).toBe(2);
    expect(stderr.text()).toContain("required option '--key-file <file>' not specified");
  });
});
