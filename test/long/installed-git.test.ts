import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { leaderAmong, shopEnvOn, typeOnLaptop, writeShop } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { makeKey } from '../support/hosts/sshd.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
const RESTIC = '127.0.0.1:1/restic:1';
const ON_WORKER = { placement: { constraints: ['node.role==worker'] } };

/** The worker also hosts the git repository. After the installation, no skep runs on the laptop until the last tests. */
describe('skep on the managers, following a git repository', () => {
  let site: ManagersSite;
  let url: string;
  let sshCommand: string;
  let alive = MANAGERS;

  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
      cwd: site.laptop,
      env: { ...process.env, GIT_SSH_COMMAND: sshCommand },
      encoding: 'utf8',
      stdio: 'pipe',
    }).trim();
  function commit(message: string): void {
    git('add', 'clusters', '.gitignore');
    git('commit', '--quiet', '--message', message);
    git('push', '--quiet', url, 'main');
  }
  const writeStack = (version: string): void =>
    writeShop(site, version, {
      services: {
        report: {
          image: MANAGERS_SERVICE_IMAGE,
          command: ['true'],
          deploy: { ...ON_WORKER, labels: { 'skep.schedule': '* * * * *' } },
        },
        files: {
          image: MANAGERS_SERVICE_IMAGE,
          command: ['sh', '-c', 'while :; do date >>/data/rows; sleep 1; done'],
          env_file: ['secrets.env'],
          volumes: ['files:/data'],
          deploy: { ...ON_WORKER, labels: { 'skep.data': 'home', 'skep.backup': 'files' } },
        },
      },
      volumes: { files: {} },
    });
  /** Schedules the daily backup for a minute that starts 50 to 110 s from now, after the next poll. */
  function scheduleBackup(): void {
    const due = new Date(Date.now() + 110_000);
    const at = `at: "${due.getUTCMinutes()} ${due.getUTCHours()} * * *"`;
    site.write('clusters/prod.yaml', site.read('clusters/prod.yaml').replace(/at: ".*?"/, at));
  }
  const snapshots = async (): Promise<number> =>
    Number(await site.engine.docker('exec', 'store', 'sh', '-c', 'ls /data/snapshots 2>/dev/null | wc -l'));
  async function completedJobsSince(time: number): Promise<number> {
    const filter = ['--filter', 'label=com.docker.swarm.service.name=shop_report', '--filter', 'exited=0'];
    const created = await site.hosts.docker('w1', 'ps', '--all', ...filter, '--format', '{{.CreatedAt}}');
    return created.split('\n').filter((text) => Date.parse(text.replace(/ UTC$/, '')) > time).length;
  }
  async function expectAllWork(version: string): Promise<void> {
    const [since, before] = [Date.now(), await snapshots()];
    const seconds = (what: string) => console.log(`${what}: ${Math.round((Date.now() - since) / 1_000)} s`);
    writeStack(version);
    scheduleBackup();
    commit(version);
    await eventually('the commit is deployed', 90_000, async () =>
      (await shopEnvOn(site, alive[0] ?? '')).includes(`VERSION=${version}`),
    );
    seconds(`commit "${version}" deployed`);
    await eventually('the job runs', 90_000, async () => (await completedJobsSince(since)) > 0);
    seconds('job completed');
    await eventually('a backup is taken', 150_000, async () => (await snapshots()) > before);
    seconds('backup taken');
  }
  const install = async (...args: string[]) =>
    site.start(['install', 'prod', '--git', url, '--archive', await site.archive(), '--yes-i-know', 'prod', ...args], {
      GIT_SSH_COMMAND: sshCommand,
    }).result;

  beforeAll(async () => {
    site = await startManagersSite('inst-git', [...MANAGERS, 'w1']);
    const { engine, hosts } = site;
    const store = engine.subnet(1).replace(/\.0\/\d+$/, '.200');
    const tar = await buildOnce('data-image', 'restic');
    await engine.docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, RESTIC);
    const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
    await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', '--ip', store, RESTIC, ...serve);
    for (const server of ['w1', ...MANAGERS]) {
      await engine.docker('cp', tar, `${server}:/restic.tar`);
      await hosts.docker(server, 'import', '--change', 'ENTRYPOINT ["/entry"]', '/restic.tar', RESTIC);
    }
    await hosts.on('w1', 'git', 'init', '--quiet', '--bare', '--initial-branch', 'main', '/srv/clusters.git');
    url = `root@${hosts.addressOf('w1')}:/srv/clusters.git`;
    sshCommand = `ssh -F ${hosts.sshConfig} -o StrictHostKeyChecking=accept-new`;
    makeKey(join(site.laptop, 'deploy-key'));

    await site.adopt();
    writeStack('zero');
    const backups = `{to: "rest:http://${store}:8000/", env: backup.env, image: "${RESTIC}", at: "0 2 * * *", restoreBeforeStart: false}`;
    appendFileSync(join(site.laptop, 'clusters/prod.yaml'), `  backups: ${backups}\n`);
    site.write('clusters/backup.env', 'RESTIC_PASSWORD=secret\n');
    site.write('clusters/secrets.env', 'TOKEN=first\n');
    site.write('.gitignore', '*.env\n');
    git('init', '--quiet', '--initial-branch', 'main');
    commit('initial');
  });
  afterAll(() => site?.down());

  it('is not installed without access to the repository, the same files, and a saved backup password', async () => {
    expect(await install()).toMatchObject({ code: 2, text: expect.stringContaining('needs a deploy key') });
    const withKey = () => install('--git-key-file', 'deploy-key');
    expect((await withKey()).text).toMatch(/m1: cannot read .*Permission denied/);
    await site.hosts.on('w1', 'sh', '-c', `echo '${site.read('deploy-key.pub').trim()}' >>/host/authorized`);
    writeStack('uncommitted');
    expect(await withKey()).toMatchObject({
      code: 2,
      text: expect.stringMatching(/differ from the branch.*shop.yaml/),
    });
    writeStack('zero');
    expect(await withKey()).toMatchObject({ code: 1, text: expect.stringContaining('--backup-password-saved') });
    expect(await site.hosts.on('m1', 'ls', '/opt')).not.toContain('skep');
  });

  it('is installed with a warning about the repository', async () => {
    const { code, text } = await install('--git-key-file', 'deploy-key', '--backup-password-saved');
    expect([code, text]).toEqual([0, expect.stringContaining('can read the whole repository')]);
    expect(text).toContain('Commit and push');
    git('push', '--quiet', url, 'main:skep-status');
  });

  it('deploys a commit, runs a job and takes a backup', () => expectAllWork('one'));

  it("does all three again after the leader's server is switched off", async () => {
    const leader = await leaderAmong(site, MANAGERS);
    await site.powerOff(leader);
    alive = MANAGERS.filter((name) => name !== leader);
    await leaderAmong(site, alive, 60_000);
    await expectAllWork('two');
  });

  it('publishes the status on a branch for pipelines', async () => {
    await eventually('the branch has the status of the last commit', 60_000, async () => {
      git('fetch', '--quiet', url, 'skep-status');
      return JSON.parse(git('show', 'FETCH_HEAD:prod.json')).status.source.commit === git('rev-parse', 'HEAD');
    });
    expect(git('ls-tree', '--name-only', 'FETCH_HEAD')).toBe('_publishers.json\nprod.json');
  });

  it('pushes only the files that git ignores', async () => {
    site.write('clusters/secrets.env', 'TOKEN=second\n');
    writeStack('uncommitted');
    const { stdout } = await typeOnLaptop(site)('skep push');
    expect(stdout.match(/^ {2}.*/gm)).toEqual(['  changed secrets.env']);
    await eventually('the secret is deployed', 60_000, async () =>
      (await site.hosts.docker(alive[0] ?? '', 'service', 'inspect', 'shop_files')).includes('TOKEN=second'),
    );
    expect(await shopEnvOn(site, alive[0] ?? '')).toContain('VERSION=two');
  });

  it('keeps the last commit and reports it while the repository is unavailable', async () => {
    await site.hosts.on('w1', 'mv', '/srv/clusters.git', '/srv/moved.git');
    await eventually('the status has a notice', 60_000, async () =>
      (await site.skep('status', 'prod')).text.includes('cannot fetch the branch main'),
    );
    expect(await shopEnvOn(site, alive[0] ?? '')).toContain('VERSION=two');
  });
});
