import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/base/run-program.ts';
import { createRenderer } from '../../../src/compose/render.ts';
import { withoutClient } from '../../../src/compose/without-client.ts';
import { createBackupStores } from '../../../src/controller/backup-stores.ts';
import { createFileLedger, type LedgerStore, withCheckedSpec } from '../../../src/controller/loop/file-ledger.ts';
import { aDesired, aRecord, aSpec } from '../../support/planner/builders.ts';

function twoHosts() {
  const rows = new Map<string, string>();
  const table = { isDown: false, rows };
  const store: LedgerStore = {
    read: async (name) => (table.isDown ? Promise.reject(new Error('no table')) : (rows.get(name) ?? null)),
    write: async (name, text) => void rows.set(name, text),
  };
  function host(name: string) {
    const specs = mkdtempSync(join(tmpdir(), 'skep-ledger-'));
    onTestFinished(() => rmSync(specs, { recursive: true }));
    const ledger = createFileLedger(store, specs, name);
    function save(file: string, text: string, seconds: number): string {
      writeFileSync(join(specs, file), text);
      utimesSync(join(specs, file), seconds, seconds);
      return join(specs, file);
    }
    return { specs, ledger, save, use: (text: string, seconds: number) => ledger.check(save('a.env', text, seconds)) };
  }
  return { table, a: host('a'), b: host('b') };
}

describe('the ledger of files that controllers on several hosts have used', () => {
  it('refuses an older version on another host until the file is updated or saved again', async () => {
    const { a, b, table } = twoHosts();
    expect(await a.use('PASSWORD=new', 200)).toBeNull();
    expect(await b.use('PASSWORD=old', 100)).toMatch(/^a\.env is older than .* on a used/);
    expect(await b.use('PASSWORD=new', 150)).toBeNull();
    expect(await b.use('PASSWORD=old', 300)).toBeNull();
    expect([...table.rows.values()].join()).not.toContain('PASSWORD');
  });

  it('accepts new content with the same modification time, as in a reproducible image', async () => {
    const { a, b } = twoHosts();
    await a.use('one', 1);
    expect(await b.use('two', 1)).toBeNull();
  });

  it('refuses outdated backup credentials', async () => {
    const { a, b } = twoHosts();
    await a.use('RESTIC_PASSWORD=new', 200);
    b.save('a.env', 'RESTIC_PASSWORD=old', 100);
    const stores = createBackupStores({ specs: b.specs, env: {}, run: runProgram, checkFile: b.ledger.check });
    const spec = { spec: { provider: 'hosts', backups: { env: 'a.env' } } } as never;
    const result = await stores.read({ spec, path: 'demo.yaml' }, new AbortController().signal);
    expect(result).toMatchObject({ ok: false, problem: expect.stringContaining('a.env is older') });
  });

  it('lets a host restore an old file of its own', async () => {
    const { a } = twoHosts();
    await a.use('new', 200);
    expect(await a.use('old', 100)).toBeNull();
  });

  it('checks an unchanged file again in a new term', async () => {
    const { a, b } = twoHosts();
    await a.use('old', 100);
    await b.use('new', 200);
    a.ledger.enterTerm(3);
    expect(await a.ledger.check(join(a.specs, 'a.env'))).toContain('is older');
  });

  it('refuses a file that it cannot compare, and tries again', async () => {
    const { a, table } = twoHosts();
    table.isDown = true;
    expect(await a.use('one', 100)).toContain('cannot verify');
    table.isDown = false;
    expect(await a.ledger.check(join(a.specs, 'a.env'))).toBeNull();
  });

  it('keeps the accepted spec in effect if the spec file is outdated', async () => {
    const { a, b } = twoHosts();
    const record = aRecord();
    const declaredOn = (host: typeof a, managers: 1 | 3, seconds: number) => {
      host.save('demo.yaml', `managers: ${managers}`, seconds);
      const declared = async (_: unknown) => ({ kind: 'document', desired: aDesired({ managers }) }) as const;
      return withCheckedSpec({ declared, term: 1 }, host.ledger, host.specs).declared(record);
    };
    expect(await declaredOn(a, 1, 200)).not.toHaveProperty('behind');
    expect(await declaredOn(b, 3, 100)).toHaveProperty('behind');
  });

  it('stops a stack whose ignored env file is outdated, although its compose file is newer', async () => {
    const { a, b } = twoHosts();
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], env: 'a.env' }];
    const [stack] = aSpec({ spec: { stacks } }).spec.stacks ?? [];
    const render = (host: typeof a, tag: number) => {
      host.save('shop.yaml', `services: {web: {image: "web:${tag}"}}`, 1_000 * tag);
      const renderer = createRenderer(host.specs, withoutClient(runProgram), Promise.reject, host.ledger.check);
      return renderer.render('shop', stack as never, join(host.specs, 'demo.yaml'), new AbortController().signal);
    };
    a.save('a.env', 'A=new', 200);
    b.save('a.env', 'A=old', 100);
    expect(await render(a, 1)).toMatchObject({ ok: true });
    expect(await render(b, 2)).toMatchObject({ ok: false, problem: expect.stringContaining('a.env is older') });
  });
});
