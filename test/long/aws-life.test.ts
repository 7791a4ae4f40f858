import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readControllerState } from '../../src/launcher/controller-state.ts';
import { outputsOf } from '../../src/launcher/launcher.ts';
import type { ControllerOutputs } from '../../src/model/aws-controller.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { createPolicyJudge, type InstanceRole } from '../support/aws/recorded-calls.ts';
import { importServer } from '../support/databases/servers.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-bench.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { made } from '../support/engine/made.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';

const LIMIT_MS = 600_000;
const GROUPS = {
  controller: 'skep-prod-Controller',
  manager: 'skep-prod-Pool-managers',
  worker: 'skep-prod-Pool-default',
};
const YES = '--yes-i-know prod';
const TIMES = '--set spec.rollout.settle=1s --set spec.health.unhealthyAfter=45s --set spec.health.maxUnhealthy=100%';

const shop = (greeting: string): string => `services:
  web:
    image: ${SERVICE_IMAGE}
    command: [sh, -c, 'mkdir -p /www; echo ${greeting} >/www/index.html; exec busybox httpd -f -h /www']
    ports: [{target: 80, published: 80, mode: host}]
    stop_grace_period: 1s
    deploy: {mode: global, update_config: {monitor: 1s}}
`;
const DATABASE = `services:
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [data:/var/lib/postgresql/data]
    deploy:
      labels: {skep.backup: postgres, skep.data: home}
      placement: {constraints: [node.role==manager]}
      update_config: {monitor: 1s}
volumes: {data: {}}
`;

/** The commands of docs/guides/aws.md, on the emulator with real instances. Every case needs only the first. */
describe('a cluster that skep create launched on AWS', { timeout: 2 * LIMIT_MS }, () => {
  let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
  let outputs: ControllerOutputs;
  let gitServer: ChildProcess | undefined;
  let [greeting, isFollowingGit] = ['one', false];
  const roles = new Map<string, InstanceRole>();

  async function instancesOf(role: InstanceRole): Promise<readonly string[]> {
    const ids = (await aws.account.groups([GROUPS[role]]))[0]?.instances ?? [];
    for (const id of ids) roles.set(id, role);
    return ids;
  }
  const oneOf = async (role: InstanceRole): Promise<string> => (await instancesOf(role))[0] ?? '';
  const nodes = async () => [await instancesOf('manager'), await instancesOf('worker')];
  const state = () => readControllerState(aws.account.table('skep'), 'prod', Date.now());
  const addresses = async () => (await state()).status?.status.nodes.flatMap(({ address }) => address ?? []) ?? [];
  const get = (address: string): Promise<string | null> =>
    fetch(`http://${address}/`, { signal: AbortSignal.timeout(5_000) }).then(
      async (response) => (await response.text()).trim(),
      () => null,
    );
  const untilBothAnswer = () =>
    eventually(`both nodes answer ${greeting}`, LIMIT_MS, async () => {
      await sleep(1_000);
      return String(await Promise.all((await addresses()).map(get))) === `${greeting},${greeting}`;
    });
  const put = (name: string, text: string) => writeFile(join(aws.cwd, 'clusters', name), text);
  const commit = () =>
    aws.run('git add clusters && git -c user.name=t -c user.email=t@example.com commit -qm x && git push -q');

  /** Kills the command after one of its first writes to AWS, again and again, and then lets it finish. */
  async function runWithKills(line: string, kills: readonly number[]): Promise<string> {
    for (const n of kills) {
      const { code, text } = await aws.type(line, { SKEP_TEST_FAILPOINTS: `aws-write:after@${n}` });
      expect(code, text).toBeNull();
    }
    return aws.run(line);
  }

  /** The same release with another launcher script. */
  async function releaseThat(name: string, firstLine: string): Promise<string> {
    const directory = join(aws.directory, name);
    await mkdir(join(directory, 'skep'), { recursive: true });
    const script = String(execFileSync('tar', ['-xOf', aws.archive, 'skep/skep'])).replace('\n', `\n${firstLine}\n`);
    await writeFile(join(directory, 'skep/skep'), script, { mode: 0o755 });
    const archive = `${directory}-linux-${process.arch}.tgz`;
    await aws.run(
      `cd ${directory} && gzip -dc ${aws.archive} >a.tar && tar -rf a.tar skep/skep && gzip -1 <a.tar >${archive}`,
    );
    return archive;
  }

  beforeAll(async () => {
    aws = await openLaunchAccount('aws-life');
  }, LIMIT_MS);
  afterAll(async () => {
    gitServer?.kill();
    await aws?.close();
  }, LIMIT_MS);

  it('becomes Ready although create is killed after each step, and runs a pushed stack', async () => {
    const create = `skep create prod --provider aws --size 1 ${TIMES} --archive ${aws.archive} --sync ${YES}`;
    expect(await runWithKills(create, [1, 1, 1, 1, 2])).toContain('prod is Ready');
    outputs = outputsOf((await aws.account.stacks()).get(GROUPS.controller)) as ControllerOutputs;
    await put('shop.yaml', shop(greeting));
    await aws.run(`skep update prod --set 'spec.stacks=[{name: shop, compose: [shop.yaml]}]'`);
    await aws.run('skep push');
    await aws.run('skep wait prod --for Deployed');
    await untilBothAnswer();
    expect([...(await nodes()).flat(), ...(await instancesOf('controller'))]).toHaveLength(3);
  });

  it("gives the controller's Docker client a credential helper for the account's ECR registry", async () => {
    const script = 'command -v docker-credential-ecr-login; cat /var/lib/skep/docker/config.json';
    expect(await aws.engine.docker('exec', await oneOf('controller'), 'sh', '-c', script)).toBe(
      '/usr/bin/docker-credential-ecr-login\n{"credHelpers":{"123456789012.dkr.ecr.eu-west-3.amazonaws.com":"ecr-login"}}',
    );
  });

  it('replaces a killed worker', async () => {
    const lost = await oneOf('worker');
    await aws.engine.docker('kill', lost);
    await untilBothAnswer();
    expect(await instancesOf('worker')).not.toContain(lost);
  });

  it('changes the instance type while a client keeps getting answers', async () => {
    const old = await oneOf('worker');
    let [isDone, answered, failed] = [false, 0, 0];
    const client = (async () => {
      for (; !isDone; await sleep(300))
        if ((await Promise.all((await addresses()).map(get))).includes(greeting)) answered++;
        else failed++;
    })();
    await aws
      .run('skep update prod --set spec.workers[0].machine.instanceType=t3.large --sync')
      .finally(() => (isDone = true));
    await client;
    expect([failed, answered > 10, await instancesOf('worker')]).toEqual([0, true, [expect.not.stringMatching(old)]]);
  });

  it('loses its manager, recovers, and restores a database', async () => {
    const { engine, host } = aws;
    const importImage = async (tar: string, image: string, changes: readonly string[]) =>
      void (await engine.docker('import', ...changes.flatMap((change) => ['--change', change]), tar, image));
    await importServer({ importImage }, 'postgres-17');
    await importImage(await made('data-image', 'restic'), RESTIC_IMAGE, ['ENTRYPOINT ["/entry"]']);
    const serve = ['rclone', 'serve', 'restic', '--addr', `${host}:8000`, '/data'];
    await engine.docker('run', '-d', '--name', 'repository', '--network', 'host', RESTIC_IMAGE, ...serve);
    const images = join(aws.directory, 'images.tar');
    await engine.docker('save', '-o', images, 'postgres:17', RESTIC_IMAGE);
    async function loadImages(node: string): Promise<void> {
      await engine.docker('cp', images, `${node}:/more.tar`);
      await eventually('Docker runs', LIMIT_MS, () => engine.inNode(node, 'load', '-i', '/more.tar').catch(() => null));
    }
    const sql = (node: string, text: string): Promise<string> =>
      eventually('the database answers', LIMIT_MS, async () => {
        const task = await engine.inNode(node, 'ps', '-q', '--filter', 'name=data_db');
        const client = ['psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', text];
        return engine.inNode(node, 'exec', '-e', 'PGPASSWORD=secret', task, ...client).catch(() => null);
      });

    const lost = await oneOf('manager');
    await Promise.all((await nodes()).flat().map(loadImages));
    await put('data.yaml', DATABASE);
    await put('backup.env', 'RESTIC_PASSWORD=secret\n');
    const stacks = 'spec.stacks=[{name: shop, compose: [shop.yaml]}, {name: data, compose: [data.yaml]}]';
    const backups = `spec.backups={to: "rest:http://${host}:8000/", env: backup.env, image: "${RESTIC_IMAGE}"}`;
    await aws.run(`skep update prod --set '${stacks}' --set '${backups}' --sync`);
    await sql(lost, "CREATE TABLE orders AS SELECT 'kept' AS item");
    await aws.run('skep backup prod data_db');

    await engine.docker('kill', lost);
    await eventually('the cluster is held', LIMIT_MS, async () =>
      Boolean((await state()).status?.status.holds.some(({ release }) => release.includes('skep recover'))),
    );
    const replaced = eventually('a new manager', LIMIT_MS, async () => {
      const id = (await instancesOf('manager')).find((each) => each !== lost);
      return id
        ? engine.docker('exec', id, 'true').then(
            () => loadImages(id).then(() => id),
            () => null,
          )
        : null;
    });
    const [manager] = await Promise.all([replaced, aws.run(`skep recover prod --start-over ${YES}`)]);
    await untilBothAnswer();
    await aws.run(`skep restore prod data_db ${YES}`);
    expect(await sql(manager, 'SELECT item FROM orders')).toBe('kept');
  });

  it('follows a git repository', async () => {
    const [url, repositories] = [`git://${aws.host}:9418/clusters.git`, join(aws.directory, 'git')];
    await aws.run(`git init -q --bare -b main ${repositories}/clusters.git`);
    const options = [`--base-path=${repositories}`, '--export-all', '--enable=receive-pack', `--listen=${aws.host}`];
    const daemon = join(String(execFileSync('git', ['--exec-path'])).trim(), 'git-daemon');
    gitServer = spawn(daemon, options, { stdio: 'ignore' });
    await aws.run(`git init -q -b main && git config push.default current && git remote add origin ${url}`);
    await eventually('git serves', 30_000, async () => (await aws.type('git ls-remote origin')).code === 0);
    await commit();
    expect(await aws.run(`skep install prod --git ${url} --archive ${aws.archive} ${YES}`)).toContain(
      'follows the branch main',
    );
    isFollowingGit = true;
  });

  it("deploys a change that arrived while the controller's instance was being replaced", async () => {
    const lost = await oneOf('controller');
    await aws.engine.docker('kill', lost);
    greeting = 'two';
    await put('shop.yaml', shop(greeting));
    await (isFollowingGit ? commit() : aws.run('skep push'));
    await untilBothAnswer();
    expect(await instancesOf('controller')).toEqual([expect.not.stringMatching(lost)]);
  });

  /** Meanwhile notes each instance of the controller, for the check of its calls. */
  async function install(name: string, line: string) {
    const done = aws.type(`skep install prod --archive ${await releaseThat(name, line)} ${YES}`);
    while (!(await Promise.race([done, sleep(1_000)]))) await instancesOf('controller');
    return done;
  }

  it('rolls back an upgrade that does not start', async () => {
    const broken = await install('broken', 'echo this release is broken; exit 1');
    expect(broken).toEqual({ code: 1, text: expect.stringMatching(/release is broken.*rolled the controller back/s) });
    expect((await state()).leader?.instance).toBe(await oneOf('controller'));
  });

  it('upgrades the controller without replacing a node', async () => {
    const [before, leader] = [await nodes(), await oneOf('controller')];
    expect(await install('newer', '# newer')).toEqual({ code: 0, text: expect.stringContaining('runs skep') });
    expect((await state()).leader?.instance).toEqual(expect.not.stringMatching(leader));
    expect(await nodes()).toEqual(before);
    await aws.run('skep wait prod --for Deployed');
  });

  it('is deleted although rm is killed after each step, and leaves nothing in the account', async () => {
    await Promise.all([nodes(), instancesOf('controller')]);
    await runWithKills(`skep rm prod ${YES} --delete-account-stack`, [1, 1, 2, 2]);
    const left = [await aws.account.stacks(), await aws.account.bucket(outputs.Bucket).keys()];
    expect([...left, await aws.account.table('skep').exists()]).toEqual([new Map(), [], false]);
    expect(await aws.engine.labelled('skep.region')).toEqual([]);
  });

  it('made only calls that the shipped policies allow, and the laptop only those that are documented', async () => {
    const isAllowed = createPolicyJudge(outputs);
    const calls = aws.calls.all();
    if (process.env.SKEP_TEST_LOGS)
      await writeFile(
        join(process.env.SKEP_TEST_LOGS, 'aws-calls.json'),
        JSON.stringify({ outputs, calls, roles: [...roles] }),
      );
    const fromInstances = calls.filter(({ from }) => from !== 'laptop');
    expect(new Set(fromInstances.map(({ from }) => roles.get(from)))).toEqual(new Set(Object.keys(GROUPS)));
    const denied: string[] = [];
    for (const call of fromInstances)
      if (!(await isAllowed(roles.get(call.from) ?? 'worker', call))) denied.push(JSON.stringify(call));
    expect(denied).toEqual([]);

    const page = await readFile(new URL('../../docs/reference/aws-permissions.md', import.meta.url), 'utf8');
    const actions = new Set(calls.filter(({ from }) => from === 'laptop').map(({ action }) => action));
    expect([...actions].filter((action) => !page.includes(`"${action}"`))).toEqual([]);
  });
});
