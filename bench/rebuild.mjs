// rebuild: the time from one new server with Docker and the images until the shop writes to its restored database again.
// skep follows docs/guides/disaster-recovery.md. rebuild-baseline.sh does the same by hand, in alternating pairs.
//
// Usage: npm run bench -- rebuild [PAIRS] [ROWS]     default 3 and 1000000; needs root (it starts an engine of the tests' own)
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { runnerImport } from 'vite';
import { comparePairs, root } from './place.mjs';

const { startShopSite, SHOP_IMAGES, SHOP_PASSWORD } = (
  await runnerImport(join(root, 'test/support/hosts/shop-site.ts'))
).module;
const [pairs = 3, rows = 1_000_000] = process.argv.slice(2).map(Number);
const site = await startShopSite('bench-shop', ['old']);
const sql = (text) => site.exec('shop_db', 'psql', '-U', 'postgres', '-Atc', text);

async function skep(expected, ...args) {
  const command = site.skep(...args);
  if ((await command.ended) !== expected) throw new Error(`skep ${args.join(' ')}: ${command.log()}`);
  return command.log();
}

/** Destroys everything, and returns how many ms pass from the start of `rebuild` until the client has written a row. */
async function timeRebuild(rebuild) {
  await site.replaceEverything(['new']);
  const began = performance.now();
  const rebuilding = rebuild();
  const hasNewRow = 'select max(at) > pg_postmaster_start_time() from orders';
  const clientWrites = async () => {
    while ((await sql(hasNewRow).catch(() => '')) !== 't') await sleep(500);
    return performance.now() - began;
  };
  const [took] = await Promise.all([clientWrites(), rebuilding]);
  const restored = Number(await sql('select count(*) from history'));
  if (restored !== rows) throw new Error(`${restored} of ${rows} rows were restored`);
  return took;
}

try {
  site.startController();
  await skep(0, 'wait', 'prod', '--for', 'Deployed');
  while ((await site.emptyStarts()).length < 2) await sleep(500);
  await sql('alter table orders add at timestamptz default now()');
  await sql(`create table history as select i, md5(i::text) from generate_series(1, ${rows}) i`);
  for (const service of ['shop_db', 'shop_files']) await skep(0, 'backup', 'prod', service);
  console.log(await skep(0, 'backups', 'prod'));
  await comparePairs(
    pairs,
    () =>
      timeRebuild(async () => {
        site.startController();
        await skep(1, 'wait', 'prod', '--for', 'Deployed');
        await skep(0, 'restore', 'prod', '--yes-i-know', 'prod');
      }),
    () =>
      timeRebuild(() => {
        const { hosts, place, repository } = site;
        const args = [hosts.sshConfig, hosts.addressOf('new'), join(place.specs, 'stacks/shop.yaml')];
        const env = { ...process.env, RESTIC_REPOSITORY: repository, RESTIC_PASSWORD: SHOP_PASSWORD };
        const script = join(root, 'bench/rebuild-baseline.sh');
        return promisify(execFile)(script, [...args, SHOP_IMAGES.restic, SHOP_IMAGES.postgres], { env });
      }),
    { warmUps: 0 },
  );
} finally {
  await site.down();
}
