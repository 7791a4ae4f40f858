import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument, stringify } from 'yaml';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { importServer } from '../support/databases/servers.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { leaderAmong, typeOnLaptop } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { SHOP_IMAGES } from '../support/hosts/shop-site.ts';

const GUIDE = readFileSync(new URL('../../docs/guides/disaster-recovery.md', import.meta.url), 'utf8');
const SECTION = GUIDE.split(/^## /m).find((text) => text.startsWith('If skep ran on the managers\n')) ?? '';
const [ON_WORKERS = '', ...ON_LAPTOP] = [...SECTION.matchAll(/```sh\n(.*?)\n *```/gs)].map(([, block = '']) => block);

/** m1 is the only manager and has the database. w1, which skep joined and which has a volume, survives. n1 replaces m1. */
describe('the loss of all managers on which skep is installed', () => {
  let site: ManagersSite;

  async function sql(server: string, text: string): Promise<string> {
    const task = await site.hosts.docker(server, 'ps', '-q', '-f', 'label=com.docker.swarm.service.name=shop_db');
    return site.hosts.docker(server, 'exec', task, 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', text);
  }
  async function inFiles(script: string): Promise<string> {
    const task = await site.hosts.docker('w1', 'ps', '-q', '-f', 'label=com.docker.swarm.service.name=shop_files');
    return site.hosts.docker('w1', 'exec', task, 'sh', '-c', script);
  }
  const commit = 'git add clusters && git -c user.name=Ada -c user.email=ada@example.com commit --quiet --message spec';
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: site.laptop });

  beforeAll(async () => {
    site = await startManagersSite('inst-lost', ['m1', 'w1', 'n1'], { managers: 1 });
    const { engine, hosts } = site;
    await hosts.docker('n1', 'swarm', 'leave');
    await hosts.docker('m1', 'node', 'rm', '--force', 'n1');
    const store = engine.subnet(1).replace(/\.0\/\d+$/, '.200');
    const restic = await buildOnce('data-image', 'restic');
    await engine.docker('import', '--change', 'ENTRYPOINT ["/entry"]', restic, SHOP_IMAGES.restic);
    const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
    await engine.docker(
      'run',
      '-d',
      '--name',
      'store',
      '--network',
      'hosts-1',
      '--ip',
      store,
      SHOP_IMAGES.restic,
      ...serve,
    );
    for (const server of hosts.names) {
      async function importImage(tar: string, image: string, changes: readonly string[]): Promise<void> {
        await engine.docker('cp', tar, `${server}:/image.tar`);
        const flags = changes.flatMap((change) => ['--change', change]);
        await hosts.docker(server, 'import', ...flags, '/image.tar', `127.0.0.1:1/${image}`);
        await hosts.on(server, 'rm', '/image.tar');
      }
      await importImage(restic, 'restic:1', ['ENTRYPOINT ["/entry"]']);
      if (server !== 'w1') await importServer({ importImage }, 'postgres-17');
    }
    await site.adopt();
    const db = {
      image: SHOP_IMAGES.postgres,
      environment: { POSTGRES_PASSWORD: 'shop' },
      volumes: ['db:/var/lib/postgresql/data'],
      deploy: { labels: { 'skep.data': 'home' }, placement: { constraints: ['node.role==manager'] } },
    };
    const writeStack = (services: object) =>
      site.write('clusters/shop.yaml', stringify({ services, volumes: { db: {}, files: {} } }));
    const files = (constraints: readonly string[]) => ({
      image: MANAGERS_SERVICE_IMAGE,
      command: ['sleep', '100000'],
      stop_grace_period: '1s',
      volumes: ['files:/data'],
      deploy: { labels: { 'skep.data': 'home', 'skep.backup': 'files' }, placement: { constraints } },
    });
    writeStack({ db });
    const backups = `{to: "rest:http://${store}:8000/", env: backup.env, image: "${SHOP_IMAGES.restic}"}`;
    site.write(
      'clusters/prod.yaml',
      `${site.read('clusters/prod.yaml')}  stacks: [{name: shop, compose: [shop.yaml]}]\n  backups: ${backups}\n`,
    );
    site.write('clusters/backup.env', 'RESTIC_PASSWORD=secret\n');
    site.write('clusters/.gitignore', 'backup.env\n');
    await site.install('--backup-password-saved');
    await hosts.docker('w1', 'swarm', 'leave');
    await hosts.docker('m1', 'node', 'rm', '--force', 'w1');
    await eventually('skep claims w1', 180_000, () => hosts.docker('w1', 'volume', 'inspect', 'skep-host'));
    writeStack({ db, files: files(['node.role==worker']) });
    await typeOnLaptop(site)('skep push');
    await eventually('the database has rows', 180_000, () =>
      sql('m1', 'create table orders as select generate_series(1, 200)'),
    );
    await typeOnLaptop(site)('skep wait prod --for Deployed');
    await typeOnLaptop(site)('skep backup prod shop_db');
    await inFiles('echo before >/data/rows');
    await typeOnLaptop(site)('skep backup prod shop_files');
    await inFiles('echo after >>/data/rows');
    // Only its volume ties the service to w1 in the new swarm.
    writeStack({ db, files: files([]) });
    sh(`git init --quiet && ${commit}`);
  });
  afterAll(() => site?.down());

  it('is repaired by the guide, until the rows are back and skep is installed again', async () => {
    await site.powerOff('m1');
    expect((await site.skep('status', 'prod')).text).toContain('disaster-recovery.md#if-skep-ran-on-the-managers');
    await site.hosts.on('w1', 'sh', '-ec', ON_WORKERS);

    sh('git clone --quiet . new');
    const clone = join(site.laptop, 'new');
    copyFileSync(join(site.laptop, 'clusters/backup.env'), join(clone, 'clusters/backup.env'));
    const spec = parseDocument(site.read('new/clusters/prod.yaml'));
    spec.deleteIn(['spec', 'controller']);
    spec.setIn(['spec', 'hosts', 'machines', 0, 'name'], 'n1');
    spec.setIn(['spec', 'hosts', 'machines', 0, 'ssh'], site.hosts.addressOf('n1'));
    spec.deleteIn(['spec', 'hosts', 'machines', 0, 'address']);
    spec.setIn(['spec', 'hosts', 'ssh', 'config'], site.hosts.sshConfig);
    writeFileSync(join(clone, 'clusters/prod.yaml'), spec.toString());

    const env = {
      SKEP_SPECS: join(clone, 'clusters'),
      SKEP_STATUS: join(clone, 'status'),
      SKEP_STATE: join(clone, '.skep'),
    };
    const confirm = ['--yes-i-know', 'prod'];
    const more: Readonly<Record<string, readonly string[]>> = {
      run: ['--web', 'off'],
      trust: confirm,
      restore: confirm,
      install: [...confirm, '--backup-password-saved', '--archive', await site.archive()],
    };
    let controller: ReturnType<ManagersSite['start']> | undefined;
    for (const text of ON_LAPTOP.join('\n').split('\n')) {
      const [line = '', failure] = text.split('# fails:').map((part) => part.trim());
      const [, command = '', ...args] = line.split(/ +/);
      if (command === 'install') {
        controller?.child.kill('SIGINT');
        await controller?.result;
      }
      const started = site.start([command, ...args, ...(more[command] ?? [])], env);
      if (command === 'run') {
        controller = started;
        continue;
      }
      const { code, text: output } = await started.result;
      console.log(`$ ${line}\n${output}`);
      expect(code, `${line}\n${output}\n${controller?.text().slice(-3_000)}`).toBe(failure === undefined ? 0 : 1);
      expect(output).toContain(failure ?? '');
    }
    expect(await sql('n1', 'select count(*) from orders')).toBe('200');
    expect(await inFiles('cat /data/rows')).toBe('before\nafter');
    expect(await leaderAmong(site, ['n1'])).toBe('n1');

    // A requested backup would accept any data, so this waits for the scheduled one.
    const files = await eventually('shop_files is backed up again', 300_000, async () => {
      const { stdout } = await site.start(['status', 'prod', '-o', 'json'], env).result;
      const { backups = [] }: ClusterStatus = JSON.parse(stdout).status;
      return backups.find(({ service, snapshot }) => service === 'shop_files' && snapshot?.bytes === 13) ?? null;
    });
    expect(files).not.toHaveProperty('notRestored');

    // A colleague's directory still remembers the lost swarm, and only pulls the new spec.
    site.write('clusters/prod.yaml', site.read('new/clusters/prod.yaml'));
    expect((await typeOnLaptop(site)('skep status prod')).text).toMatch(/2 of 2 nodes ready.*leader: n1/s);
  }, 900_000);
});
