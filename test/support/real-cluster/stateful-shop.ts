import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { parseDocument } from 'yaml';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { buildOnce } from '../engine/build-once.ts';
import { eventually } from '../engine/docker-oracle.ts';
import type { RealEngine } from '../engine/real-engine.ts';

/** A cluster of any provider whose nodes are containers of `engine`. */
interface ShopSite {
  readonly name: string;
  readonly engine: RealEngine;
  /** The specs directory, and a directory for the project. */
  readonly specs: string;
  readonly parent: string;
  /** An image that both the engine and the nodes can run. */
  readonly postgres: string;
  readonly backups: { readonly to: string; readonly image?: string };
  /** The role of the nodes on which a service may run. */
  readonly roles?: Readonly<Record<'db' | 'web', 'manager' | 'worker'>>;
  /** Runs a skep command, which must succeed. */
  run(line: string): Promise<string>;
  /** Brings a new spec to the controller. */
  deliver(spec: string): Promise<unknown>;
  status(): Promise<ClusterStatus | undefined>;
  /** The container that has the node's address. */
  containerOf(node: string): string;
}

const HOST = 'shop.test';
/** The shop's PostgreSQL does not start on an engine with these `default-ulimits`. */
export const BROKEN_ULIMITS = { nofile: { Name: 'nofile', Hard: 999, Soft: 999 } };

const PSQL = 'PGPASSWORD=secret PGCONNECT_TIMEOUT=5 timeout 30 psql -U postgres -qAt';
/** Runs the query on the first address in `/nodes` that has the database. */
const onAnyNode = (query: string): string =>
  `(for h in $(cat /nodes); do ${PSQL} -h $h -c '${query}' && exit; done; false)`;
/** Prints the ID of each acknowledged row, and when the server that acknowledged it started. */
const CLIENT = `while :; do ${onAnyNode('insert into t default values returning i, pg_postmaster_start_time()')} 2>/dev/null; sleep 0.5; done`;

const deploy = (backup: string, replicas: number, role: string | undefined) => ({
  replicas,
  ...(role && { placement: { constraints: [`node.role==${role}`] } }),
  endpoint_mode: 'dnsrr',
  labels: { 'skep.data': 'home', 'skep.backup': backup },
});

const projectOf = ({ postgres, roles }: ShopSite) => ({
  Dockerfile: `FROM scratch
ADD base.tar /
COPY --chmod=755 upload /www/cgi-bin/upload
CMD ["/entry", "serve"]
`,
  upload: `#!/bin/sh
id=$(cat /proc/sys/kernel/random/uuid)
echo $id >>/www/uploads/all && printf 'Content-Type: text/plain\\r\\n\\r\\n%s' $id
`,
  'compose.yaml': JSON.stringify({
    services: {
      db: {
        image: postgres,
        command: ['sh', '-c', '[ "$$(ulimit -n)" != 999 ] && exec docker-entrypoint.sh postgres'],
        environment: { POSTGRES_PASSWORD: 'secret' },
        ports: [{ target: 5432, published: 5432, mode: 'host' }],
        volumes: ['rows:/var/lib/postgresql/data'],
        deploy: deploy('postgres', 1, roles?.db),
      },
      web: { build: '.', volumes: ['uploads:/www/uploads'], deploy: deploy('files', 2, roles?.web) },
    },
    volumes: { rows: {}, uploads: {} },
  }),
});

const log = (line: string): void => console.log(`${new Date().toISOString()} ${line}`);
const idsIn = (output: string): readonly string[] => output.match(/[0-9a-f-]{36}/g) ?? [];

export const isHealthy = ({ phase, conditions }: ClusterStatus): boolean =>
  phase === 'Ready' && conditions.some(({ type, status }) => type === 'Healthy' && status === 'True');

export const addressOf = (engine: RealEngine, container: string): Promise<string> =>
  engine.docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', container);

/** PostgreSQL, uploads that two replicas share, a built image and a route, under two clients that keep writing. */
export async function openStatefulShop(site: ShopSite) {
  const { name, engine, specs } = site;
  const request = `req -x509 -newkey rsa:2048 -nodes -days 90 -keyout - -subj /CN=${HOST} -addext subjectAltName=DNS:${HOST}`;
  const certificate = execFileSync('openssl', request.split(' '), { stdio: 'pipe' });
  await engine.docker('run', '-d', '--name=client', '--network=host', '--entrypoint=sh', site.postgres, '-c', CLIENT);
  /** What was held since the last commit, with its reason. */
  const holds = new Map<string, string>();
  const uploads: string[] = [];
  let addresses: readonly string[] = [];
  let [lastState, lastNodes, isClosed] = ['', '', false];

  /** Changes fields of `spec`, by their paths, in one commit. */
  async function commit(fields: Readonly<Record<string, unknown>>): Promise<void> {
    const document = parseDocument(await readFile(join(specs, `${name}.yaml`), 'utf8'));
    for (const [path, value] of Object.entries(fields)) document.setIn(['spec', ...path.split('.')], value);
    const before = await until('it has a status', () => true);
    await site.deliver(String(document));
    await until('the spec is accepted', ({ observedSpecHash }) => observedSpecHash !== before.observedSpecHash);
    holds.clear();
  }

  /** Meanwhile gives the clients the current nodes, and collects the holds. */
  const until = (what: string, check: (status: ClusterStatus) => unknown) =>
    eventually(what, 600_000, async () => {
      const status = await site.status();
      if (!status) return null;
      const state = `${status.phase}: ${status.because}`;
      if (state !== lastState) log(state);
      lastState = state;
      for (const hold of status.holds) holds.set(`${hold.what}: ${hold.why}`, hold.reason);
      const nodes = status.nodes.flatMap((node) => (Object.keys(node.services ?? {}).length > 0 ? node.name : []));
      if (String(nodes) !== lastNodes) {
        addresses = (
          await Promise.all(nodes.map((node) => addressOf(engine, site.containerOf(node)).catch(() => '')))
        ).filter(Boolean);
        await engine.docker('exec', 'client', 'sh', '-c', `echo ${addresses.join(' ')} >/nodes`);
        lastNodes = String(nodes);
      }
      return check(status) ? status : null;
    });

  const sql = (query: string) =>
    eventually('the database responds', 120_000, () => engine.docker('exec', 'client', 'sh', '-c', onAnyNode(query)));

  /** Requests the path through the route on every node, and returns the first good response. */
  const fetchPage = (path: string) =>
    Promise.any(
      addresses.map(async (host) => {
        const options = { host, path, servername: HOST, headers: { host: HOST }, ca: certificate };
        const sent = get({ ...options, signal: AbortSignal.timeout(10_000) }).on('error', () => {});
        const [response] = await once(sent, 'response');
        const body = await text(response);
        if (response.statusCode !== 200) throw new Error(`${path} responds with ${response.statusCode}`);
        return body;
      }),
    );

  async function keepUploading(): Promise<void> {
    for (; !isClosed; await sleep(500)) uploads.push(...idsIn(await fetchPage('/cgi-bin/upload').catch(() => '')));
  }

  async function start(): Promise<void> {
    const project = join(site.parent, 'shop');
    await mkdir(project);
    await copyFile(await buildOnce('service-image', '--tar'), join(project, 'base.tar'));
    for (const [file, content] of Object.entries(projectOf(site))) await writeFile(join(project, file), content);
    await site.run(`skep deploy ${name} ${project} --yes --timeout 5m`);
    await writeFile(join(specs, 'shop.pem'), certificate, { mode: 0o600 });
    await writeFile(join(specs, 'backup.env'), 'RESTIC_PASSWORD=secret\n', { mode: 0o600 });
    await commit({
      backups: { ...site.backups, env: 'backup.env' },
      'stacks.0.watch': '10s',
      'stacks.0.routes': [{ host: HOST, service: 'web', port: 8080, certificate: 'shop.pem' }],
    });
    await sql('create table if not exists t (i uuid default gen_random_uuid())');
    void keepUploading();
    await until('the route works', ({ stacks }) => uploads.length > 0 && stacks?.[0]?.state === 'Healthy');
    await Promise.all(['shop_db', 'shop_web'].map((service) => site.run(`skep backup ${name} ${service}`)));
  }

  /** Expects that both clients can still write, and that all their acknowledged writes are stored. */
  async function expectAllWrites(): Promise<void> {
    const acknowledged = async () => [idsIn(await engine.docker('logs', 'client')), [...uploads]] as const;
    const before = await acknowledged();
    const [rows, files] = await eventually('both clients write', 120_000, async () => {
      const now = await acknowledged();
      return now[0].length > before[0].length && now[1].length > before[1].length && now;
    });
    const stored = new Set(idsIn(`${await sql('select i from t')} ${await fetchPage('/uploads/all')}`));
    log(`${rows.length} rows and ${files.length} uploads were acknowledged`);
    expect([...rows, ...files].filter((id) => !stored.has(id))).toEqual([]);
  }

  /** The rows that the database had acknowledged before it last started. */
  async function rowsOfEarlierServers(): Promise<readonly string[]> {
    const lines = (await engine.docker('logs', 'client')).split('\n').filter((line) => idsIn(line).length > 0);
    const [, startedAt = ''] = lines.at(-1)?.split('|') ?? [];
    return idsIn(lines.filter((line) => !line.endsWith(startedAt)).join());
  }

  async function expectRows(rows: readonly string[]): Promise<void> {
    await until('the database runs', ({ nodes }) => nodes.some(({ services = {} }) => 'shop_db' in services));
    const stored = new Set(idsIn(await sql('select i from t')));
    log(`${rows.length} rows are expected, and ${stored.size} are stored`);
    expect([rows.length > 0, rows.filter((id) => !stored.has(id))]).toEqual([true, []]);
  }

  /** Waits until the cluster is Healthy without any of the old nodes, and expects that it has as many as before. */
  async function expectReplaced(old: ClusterStatus['nodes']): Promise<void> {
    const isOld = (node: { readonly name: string }) => old.some((other) => other.name === node.name);
    for (let left = old.length - 1; left >= 0; left--)
      await until(`${left} old nodes remain`, ({ nodes }) => nodes.filter(isOld).length <= left);
    const { nodes } = await until('the cluster is Healthy', isHealthy);
    expect(nodes.map(({ role }) => role).sort()).toEqual(old.map(({ role }) => role).sort());
  }

  function close(): void {
    isClosed = true;
  }

  return { commit, until, holds, start, expectAllWrites, rowsOfEarlierServers, expectRows, expectReplaced, close };
}

export type StatefulShop = Awaited<ReturnType<typeof openStatefulShop>>;
