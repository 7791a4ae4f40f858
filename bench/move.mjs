// move: the gap that a writing PostgreSQL client sees during `skep move`, against rsync, stop, rsync, start by hand. Both sides move the same
// service between the same two workers, to a node without the volume, and every confirmed row must arrive.
//
// Usage: npm run bench -- move [-- PAIRS [MB]]     default 5 pairs and a 100 MB table; needs root and rsync
import { execFile, execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { openDatabase, startWriter } from './move-client.mjs';
import { comparePairs, document, image, openPlace, root } from './place.mjs';

const [PAIRS = 5, MEGABYTES = 100] = process.argv.slice(2).map(Number);
const IMAGES = { restic: 'skep-test-restic:1', postgres: 'postgres:17' };
const DATA = '/var/lib/docker/volumes/db/_data';
const ROW = 'repeat(md5(random()::text), 30)';
const ROWS_PER_MB = 1_000;

const place = await openPlace('bench-move', { images: image.split(':')[1], env: { SKEP_RESYNC: '10s' } });
const run = async (...command) =>
  (await promisify(execFile)(command[0], command.slice(1), { env: place.env })).stdout.trim();
const on = (node, script) => run('docker', 'exec', node, 'sh', '-ec', script);
const addressOf = (name) =>
  place.docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', name);

try {
  const { manager, workers } = await createCluster();
  const address = Object.fromEntries(workers.map((node) => [node, addressOf(node)]));
  const rsync = await installRsync(workers);
  let [from, to] = workers;
  await createDatabase(manager, from, address[from]);

  async function measure(move) {
    await on(to, 'docker container prune -f; docker volume ls -q | xargs -r docker volume rm');
    // After a move by hand, skep protects the volume that was left behind until it sees that it is gone.
    const isFollowed = ({ volumes = [] }) => volumes.some(({ node, state }) => node === from && state === 'Bound');
    await place.until('move', 'aware of the current volume', isFollowed, 1_000);
    const writer = startWriter(Object.values(address), `insert into orders (item) values (${ROW}) returning id`);
    await writer.untilCommitOn(address[from]);
    await move();
    await writer.untilCommitOn(address[to]);
    const { ids, gapMs } = await writer.stop();
    const database = await openDatabase(address[to]);
    const arrived = new Set(await database.query(`select id from orders where id >= ${ids[0]}`));
    database.close();
    if (new Set(ids).size !== ids.length || !ids.every((id) => arrived.has(id)))
      throw new Error('confirmed rows were lost');
    [from, to] = [to, from];
    return gapMs;
  }
  const withSkep = async () => {
    await run(
      process.execPath,
      `${root}/bin/skep.js`,
      'move',
      'move',
      'db',
      to,
      '--yes-i-know',
      'move',
      ...place.paths,
    );
    while (await on(from, 'docker ps -aq --filter name=skep-data')) await sleep(500);
  };
  const byHand = async () => {
    const copy = `${rsync} -a --delete --numeric-ids --inplace ${DATA}/ rsync://${address[to]}/data/`;
    await on(to, 'docker volume create db');
    const task = await on(from, `${copy} || [ $? = 24 ]; docker ps -q --filter name=db`);
    const stopped = on(from, `docker wait ${task}; ${copy}`);
    await on(manager, 'docker service scale --detach db=0');
    await stopped;
    const constraints = `--constraint-rm node.hostname==${from} --constraint-add node.hostname==${to}`;
    await on(manager, `docker service update --detach --no-resolve-image ${constraints} --replicas 1 db`);
  };

  console.log(`volume: ${await on(from, `du -sm ${DATA} | cut -f1`)} MB`);
  const loads = [];
  const noting = (move) => () => measure(move).finally(() => loads.push(loadavg()[0]));
  await comparePairs(PAIRS, noting(withSkep), noting(byHand), { warmUps: 0 });
  console.log(`load average: ${Math.min(...loads).toFixed(1)} to ${Math.max(...loads).toFixed(1)}`);
} finally {
  await place.close();
}

/** One manager, two workers, and a restic REST server on their network. */
async function createCluster() {
  for (const [kind, name] of Object.entries(IMAGES)) {
    const tar = execFileSync(`${root}/test/env/data-image`, [kind], { encoding: 'utf8' }).trim();
    place.docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, name);
  }
  const local = `    follow: false\n    preloadImages: ${JSON.stringify(Object.values(IMAGES))}\n`;
  place.commit('move', document('move', place.subnet(1), 1, 2, { local }));
  await place.until('move', 'Ready', ({ phase }) => phase === 'Ready', 250);
  const nodes = place.docker('ps', '--filter', 'label=skep.cluster=move', '--format', '{{.Names}}').split('\n');
  const manager = nodes.find((name) => name.includes('-managers-'));
  const network = place.docker(
    'inspect',
    '-f',
    '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}',
    manager,
  );
  const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  place.docker('run', '-d', '--name', 'store', '--network', network, IMAGES.restic, ...serve);
  writeFileSync(join(place.specs, 'backup.env'), 'RESTIC_PASSWORD=bench\n');
  const spec = `  backups: {to: "rest:http://${addressOf('store')}:8000/", env: backup.env, image: "${IMAGES.restic}"}\n`;
  place.commit('move', document('move', place.subnet(1), 1, 2, { spec, local }));
  return { manager, workers: nodes.filter((name) => name.includes('-web-')) };
}

/** Copies this machine's rsync and its libraries to the nodes, starts a daemon on each, and returns the command. */
async function installRsync(nodes) {
  const program = await run('sh', '-c', 'command -v rsync');
  const files = [program, ...(await run('ldd', program)).match(/\/\S+/g)];
  const loader = basename(files.find((file) => file.includes('/ld-')));
  const command = `/opt/${loader} --library-path /opt /opt/rsync`;
  const config = `[data]\npath = ${DATA}\nuid = 0\ngid = 0\nread only = no\nuse chroot = no\nreverse lookup = no\n`;
  for (const node of nodes) {
    await on(node, `mkdir -p /opt; echo 'reverse lookup = no\n${config}' >/opt/rsyncd.conf`);
    for (const file of files) await run('docker', 'cp', '-L', file, `${node}:/opt/${basename(file)}`);
    await on(node, `${command} --daemon --config /opt/rsyncd.conf </dev/null`);
  }
  return command;
}

async function createDatabase(manager, node, address) {
  const service = [
    `--name db --label skep.backup=none --constraint node.hostname==${node} --env POSTGRES_PASSWORD=bench`,
    '--mount type=volume,source=db,target=/var/lib/postgresql/data --publish mode=host,published=5432,target=5432',
    // The official image stops with SIGINT too.
    `--stop-signal SIGINT --stop-grace-period 60s ${IMAGES.postgres}`,
  ];
  await on(manager, `docker service create --detach --no-resolve-image ${service.join(' ')}`);
  const task = '$(docker ps -q --filter name=db)';
  await on(node, `timeout 300 sh -c 'until docker logs ${task} 2>&1 | grep -q "ready to accept"; do sleep 1; done'`);
  await on(node, `sed -i '1i host all all all trust' ${DATA}/pg_hba.conf; docker kill -s HUP ${task}; sleep 2`);
  const database = await openDatabase(address);
  await database.query('create table orders (id bigserial primary key, item text)');
  await database.query(`insert into orders (item) select ${ROW} from generate_series(1, ${MEGABYTES * ROWS_PER_MB})`);
  for (const sql of ['vacuum freeze analyze', 'checkpoint']) await database.query(sql);
  database.close();
}
