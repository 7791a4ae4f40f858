// database-upgrade: how long a writing client has no database during an upgrade from PostgreSQL 15 to 17, against a dump to a file and a load by
// hand. Both sides start from the same data on the same node, because each of skep's upgrades is undone.
//
// Usage: npm run bench -- database-upgrade [-- PAIRS [MB]]     default 3 pairs and a 1000 MB table; needs root
import { execFile, execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { openDatabase, startWriter } from './move-client.mjs';
import { comparePairs, document, openPlace, root } from './place.mjs';

const [PAIRS = 3, MEGABYTES = 1_000] = process.argv.slice(2).map(Number);
const RESTIC = 'skep-test-restic:1';
const DATA = '/var/lib/postgresql/data';
const ROW = 'repeat(md5(random()::text), 30)';
const ROWS_PER_MB = 1_000;
/** For any one command. */
const LIMIT_MS = 60_000 + 300 * MEGABYTES;

const place = await openPlace('bench-major');
const run = async (...command) =>
  (await promisify(execFile)(command[0], command.slice(1), { env: place.env, timeout: LIMIT_MS })).stdout.trim();
const note = (text) => console.log(`${process.uptime().toFixed(0)} s: ${text}`);
const skep = (...args) => run(process.execPath, `${root}/bin/skep.js`, ...args);
const addressOf = (name) =>
  place.docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', name);
const untilStack = (state) => place.until('db', state, ({ stacks }) => stacks?.[0]?.state === state, 250);

let node;
try {
  await createCluster();
  note('the stack is healthy');
  const address = addressOf(node);
  const on = (script) => run('docker', 'exec', node, 'sh', '-ec', script);
  const connected = (deadline = Date.now() + 30_000) =>
    openDatabase(address).catch(async (error) => {
      if (Date.now() > deadline) throw new Error(`cannot connect to ${address}: ${error.message}`);
      await sleep(200);
      return connected(deadline);
    });
  // The client supports only trust authentication. An upgrade retains this file.
  const trust = (container) =>
    `docker exec -u postgres ${container} sh -c 'printf "local all all trust\\nhost all all all trust\\n" >$PGDATA/pg_hba.conf; pg_ctl reload'`;
  await on(`until task=$(docker ps -q --filter name=shop_db); docker exec $task pg_isready -qh 127.0.0.1; do sleep 1; done
    ${trust('$task')}`);
  const database = await connected();
  await database.query('create table orders (id bigserial primary key, item text)');
  // The first backup is followed by a restore test, which must not run during a measurement.
  note('connected');
  await skep('backup', 'db', 'shop_db');
  await place.until('db', 'tested', ({ backups }) => backups?.[0]?.restore, 250);
  note('the first backup is tested');
  await database.query(`insert into orders (item) select ${ROW} from generate_series(1, ${MEGABYTES * ROWS_PER_MB})`);
  for (const sql of ['vacuum freeze analyze', 'checkpoint']) await database.query(sql);
  note(`the database has ${await database.query("select pg_size_pretty(pg_database_size('postgres'))")}`);
  database.close();

  /** The sum of all outages, including the restart by the deployment that follows an upgrade. */
  async function downtimeOf(upgrade) {
    const writer = startWriter([address], `insert into orders (item) values (${ROW}) returning id`);
    await writer.untilCommitOn(address);
    await upgrade();
    (await connected()).close();
    await sleep(2_000);
    return (await writer.stop()).outagesMs;
  }

  async function withSkep(pair) {
    declare(17);
    await untilStack('Held');
    const { stacks } = JSON.parse(await skep('status', 'db', '-o', 'json')).status;
    const ms = await downtimeOf(async () => {
      await Promise.all([skep('confirm', 'db', '--change', stacks[0].change), printPhasesUntilHealthy()]);
    });
    // The baseline goes first in an odd pair, so nothing follows.
    if (pair === PAIRS && pair % 2 === 1) return ms;
    await skep('restore', 'db', 'shop_db', '--undo', '--yes-i-know', 'db');
    await untilStack('Held');
    declare(15);
    await untilStack('Healthy');
    await skep('backup', 'db', 'shop_db');
    return ms;
  }

  async function byHand() {
    await skep('pause', 'db');
    const start = (name, volume, version, flags = '') => `
      docker run -d --name ${name} ${flags} --stop-signal INT -e POSTGRES_PASSWORD=bench -v ${volume}:${DATA} postgres:${version}
      until docker exec ${name} pg_isready -qh 127.0.0.1; do sleep 0.2; done`;
    const ms = await downtimeOf(() =>
      on(`task=$(docker ps -q --filter name=shop_db); docker service scale --detach shop_db=0; docker wait $task
        ${start('old', 'shop_db', 15)}
        docker exec old pg_dumpall -U postgres >/var/lib/docker/dump.sql; docker stop old
        ${start('load', 'by-hand', 17)}
        docker exec -i load psql -qU postgres </var/lib/docker/dump.sql >/dev/null
        docker exec load psql -qU postgres -c analyze; ${trust('load')}; docker stop -t 600 load
        ${start('new', 'by-hand', 17, '-p 5432:5432')}`),
    );
    await on('docker rm -f old load new; docker volume rm by-hand; rm /var/lib/docker/dump.sql');
    await on('docker service scale shop_db=1');
    await skep('resume', 'db');
    return ms;
  }

  await comparePairs(PAIRS, withSkep, byHand, { warmUps: 0 });
} catch (error) {
  console.error(error);
  console.error(await skep('status', 'db').catch(({ stdout }) => stdout));
  const logs = 'docker ps -a; docker service logs --tail 20 shop_db 2>&1';
  if (node) console.error(await run('docker', 'exec', node, 'sh', '-c', logs).catch(String));
  process.exitCode = 1;
} finally {
  await place.close();
}

async function printPhasesUntilHealthy() {
  const start = performance.now();
  let previous;
  const check = ({ stacks: [stack], backups: [backup] }) => {
    const phase = backup.state === 'Running' ? backup.because : stack.state;
    if (phase !== previous) console.log(`  ${((performance.now() - start) / 1_000).toFixed(1)} s: ${phase}`);
    if (stack.state === 'Held' && stack.because.includes(' failed: ')) throw new Error(stack.because);
    previous = phase;
    return stack.state === 'Healthy';
  };
  await place.until('db', 'Healthy', check, 250);
}

function declare(version) {
  const db = {
    image: `postgres:${version}`,
    environment: { POSTGRES_PASSWORD: 'bench' },
    // The official image sets this, and Docker 20.10 cannot import it.
    stop_signal: 'SIGINT',
    volumes: [`db:${DATA}`],
    ports: [{ target: 5432, published: 5432, mode: 'host' }],
  };
  writeFileSync(join(place.specs, 'shop.compose'), JSON.stringify({ services: { db }, volumes: { db: {} } }));
}

/** One node with the stack, and a restic REST server on its network. */
async function createCluster() {
  const tarOf = (script, name) => execFileSync(`${root}/test/env/${script}`, [name], { encoding: 'utf8' }).trim();
  place.docker('import', '--change', 'ENTRYPOINT ["/entry"]', tarOf('data-image', 'restic'), RESTIC);
  for (const version of [15, 17]) {
    const settings = [
      `ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/usr/lib/postgresql/${version}/bin LANG=C.UTF-8 PGDATA=${DATA}`,
      'ENTRYPOINT ["docker-entrypoint.sh"]',
      'CMD ["postgres"]',
    ];
    const changes = settings.flatMap((setting) => ['--change', setting]);
    place.docker('import', ...changes, tarOf('database-image', `postgres-${version}`), `postgres:${version}`);
  }
  const local = `    follow: false\n    preloadImages: ["${RESTIC}", "postgres:15", "postgres:17"]\n`;
  place.commit('db', document('db', place.subnet(1), 1, 0, { local }));
  await place.until('db', 'Ready', ({ phase }) => phase === 'Ready', 250);
  node = place.docker('ps', '--filter', 'name=db-managers-', '--format', '{{.Names}}');
  const network = place.docker(
    'inspect',
    '-f',
    '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}',
    node,
  );
  const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  place.docker('run', '-d', '--name', 'store', '--network', network, RESTIC, ...serve);
  writeFileSync(join(place.specs, 'backup.env'), 'RESTIC_PASSWORD=bench\n');
  declare(15);
  const spec = `  backups: {to: "rest:http://${addressOf('store')}:8000/", env: backup.env, image: "${RESTIC}"}
  stacks: [{name: shop, compose: [shop.compose]}]\n`;
  place.commit('db', document('db', place.subnet(1), 1, 0, { spec, local }));
  await untilStack('Healthy');
}
