import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';

const MOVES = Number(process.env.SKEP_TEST_MOVES ?? 2);

const PSQL = "export PGCONNECT_TIMEOUT=1; psql -U postgres -qAt -h $h -c '";
const MARIADB = "mariadb --skip-ssl --connect-timeout=1 -uroot -px -N -h $h -e '";

const DATABASES = {
  postgres: {
    image: 'postgres:17',
    folder: '/var/lib/postgresql/data',
    port: 5432,
    env: 'POSTGRES_PASSWORD=x',
    start: 'exec /entry',
    /** Lets programs in from outside. It runs in the task. */
    open: `until psql -U postgres -c 'select 1'; do sleep 1; done; echo 'host all all all trust' >>/var/lib/postgresql/data/pg_hba.conf; psql -U postgres -c 'select pg_reload_conf()'`,
    make: `${PSQL}create table t (i serial primary key, at timestamptz default now())'`,
    /** Prints the number of a new row once it is confirmed. `$h`: the node that is asked. */
    write: `${PSQL}insert into t default values returning i'`,
    read: `${PSQL}select i from t'`,
  },
  mariadb: {
    image: 'mariadb:11',
    folder: '/var/lib/mysql',
    port: 3306,
    env: 'MARIADB_ROOT_PASSWORD=x',
    /** It asks for the name of each program that connects, and nobody answers here. */
    start: 'printf "[mariadbd]\\nskip-name-resolve\\n" >/etc/my.cnf; exec /entry',
    open: `until mariadb -uroot -px -e 'grant all on *.* to root@"%" identified by "x"'; do sleep 1; done`,
    make: `${MARIADB}create database d; create table d.t (i int auto_increment primary key, at timestamp default now())'`,
    write: `${MARIADB}insert into d.t () values (); select last_insert_id()'`,
    read: `${MARIADB}select i from d.t'`,
  },
} as const;

/** Databases move to and fro while a program writes into them, and notes each row that it was told of. */
describe('a database that moves', () => {
  let c: MovingCluster;

  beforeAll(async () => {
    const images = Object.entries(DATABASES).map(([kind, { image }]) => [kind, image]);
    c = await movingCluster('to-fro', 11, Object.fromEntries(images));
  }, 600_000);
  afterAll(() => c?.down());

  it.each(['postgres', 'mariadb'] as const)(
    'keeps every committed row after each move: %s',
    async (kind) => {
      const { image, folder, port, env, start, open, make, write, read } = DATABASES[kind];
      const [w1 = '', w2 = ''] = await c.nodes('web');
      const name = `shop_${kind}`;
      await c.swarm(
        ...['service', 'create', '-d', '--name', name, '--env', env, '--constraint', `node.hostname==${w1}`],
        ...['--mount', `type=volume,source=${name},target=${folder}`, '--stop-grace-period', '30s'],
        ...['--publish', `mode=host,published=${port},target=${port}`, '--entrypoint', 'sh', image, '-c', start],
      );
      const taskOn = async (node: string): Promise<string> =>
        (await c.engine.inNode(node, 'ps', '-q', '--filter', `name=${name}`)).trim();
      const task = await eventually(`${name} runs`, 120_000, async () => (await taskOn(w1)) || null);
      await c.engine.inNode(w1, 'exec', task, 'sh', '-c', open);
      const format = '{{range $k, $v := .NetworkSettings.Networks}}{{$k}}{{end}}';
      const network = await c.engine.docker('inspect', '-f', format, w1);
      const first = `h=${w1}; until ${make}; do sleep 1; done`;
      const loop = `${first}; while :; do for h in ${w1} ${w2}; do ${write} 2>/dev/null; done; done`;
      const writer = `writer-${kind}`;
      await c.engine.docker(
        ...['run', '-d', '--name', writer, '--network', network, '--entrypoint', 'sh', image, '-c', loop],
      );
      const numbersIn = (text: string): readonly string[] => text.split('\n').filter((line) => /^\d+$/.test(line));
      const confirmed = async (): Promise<readonly string[]> => numbersIn(await c.engine.docker('logs', writer));
      await eventually('rows are written', 120_000, async () => (await confirmed()).length > 10);

      const away: number[] = [];
      for (let i = 0; i < MOVES; i += 1) {
        const to = i % 2 === 0 ? w2 : w1;
        // The only manager of a busy machine may be silent for a moment.
        const said = await eventually(`move ${i + 1} begins`, 120_000, async () => {
          const moved = c.move(name, to);
          await moved.ended;
          return !moved.log().includes('does not respond') && moved.log();
        });
        expect(said).toMatch(/Downtime: \d+ s/);
        away.push(Number(/Downtime: (\d+) s/.exec(said)?.[1]));
        expect(await c.nodeOf(name)).toBe(to);
        const rows = await confirmed();
        const there = await eventually(`${name} answers on ${to}`, 60_000, async () => {
          const found = numbersIn(
            await c.engine.docker('exec', writer, 'sh', '-c', `h=${to}; ${read}`).catch(() => ''),
          );
          return found.length > 0 && new Set(found);
        });
        console.log(`${new Date().toISOString()} ${name}: ${rows.length} rows, away for ${away.at(-1)} s`);
        expect(rows.filter((row) => !there.has(row))).toEqual([]);
      }
      const inOrder = away.toSorted((a, b) => a - b);
      console.log(`${name} was away for ${away.join(', ')} s; median ${inOrder[Math.floor(MOVES / 2)]} s`);
      await c.engine.docker('rm', '-f', writer);
      await c.swarm('service', 'rm', name);
    },
    3_000_000,
  );
});
