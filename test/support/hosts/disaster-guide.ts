import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { eventually } from '../engine/docker-oracle.ts';
import type { ShopSite } from './shop-site.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/disaster-recovery.md', import.meta.url), 'utf8');

/**
 * Runs the shell blocks of one section of the disaster recovery guide, line by line. Every command must exit with 0,
 * unless its comment says `# fails: TEXT`. Returns all output.
 * @param afterLine is called with each command once it has run
 */
export async function followGuide(
  site: ShopSite,
  heading: string,
  afterLine: (line: string) => Promise<void> = async () => {},
): Promise<string> {
  const section = GUIDE.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const lines = [...section.matchAll(/```sh\n(.*?)\n *```/gs)].flatMap(([, block = '']) => block.split('\n'));
  expect(lines, heading).not.toEqual([]);
  let output = '';
  for (const text of lines) {
    const [line = '', failure] = text.split('# fails:').map((part) => part.trim());
    const args = line.split(/ +/).slice(1);
    if (line === 'skep run') {
      site.startController();
      continue;
    }
    const command = site.skep(...args, ...(args[0] === 'restore' ? ['--yes-i-know', 'prod'] : []));
    const code = await command.ended;
    const context = `$ ${line}\n${command.log()}`;
    expect(code, `${context}\n${site.controller?.log().slice(-3_000)}`).toBe(failure === undefined ? 0 : 1);
    expect(context).toContain(failure ?? '');
    output += context;
    await afterLine(line);
  }
  return output;
}

/** Deploys the shop for the first time, and waits until it has written some rows. */
export async function openShop(site: ShopSite): Promise<void> {
  site.startController();
  const wait = site.skep('wait', 'prod', '--for', 'Deployed');
  expect(await wait.ended, wait.log()).toBe(0);
  await eventually('the shop has rows', 120_000, async () => (await site.rows()).db.length > 2);
  expect(await site.emptyStarts()).toEqual(['db', 'files']);
}

/** Backs up the shop while it writes, loses every server, and rebuilds it on new ones as the guide says. */
export async function loseEverythingAndRebuild(site: ShopSite, servers: readonly string[]): Promise<void> {
  const rows = await site.rows();
  expect(await followGuide(site, 'Prepare')).toMatch(/git ignores or does not\s+track:\s+backup\.env/);
  const snapshots = await site.snapshots();
  await site.replaceEverything(servers);
  await followGuide(site, 'All servers are lost', async (line) => {
    if (line !== 'skep backups prod') return;
    expect([await site.serversWith('shop_db'), await site.serversWith('shop_files')]).toEqual([[], []]);
  });
  await expectRecovered(site, rows);
  expect(await site.snapshots()).toEqual(expect.arrayContaining([...snapshots]));
}

/** Every backed-up row is there, the client writes again, and the application never found its data missing. */
export async function expectRecovered(site: ShopSite, backedUp: Awaited<ReturnType<ShopSite['rows']>>): Promise<void> {
  const restored = await eventually('the services accept connections', 60_000, site.rows);
  expect(restored.db).toEqual(expect.arrayContaining([...backedUp.db]));
  expect(restored.files).toEqual(expect.arrayContaining([...backedUp.files]));
  await eventually('the client writes', 60_000, async () => (await site.rows()).db.length > restored.db.length);
  expect(await site.emptyStarts()).toEqual(['db', 'files']);
}
