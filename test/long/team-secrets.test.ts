import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, parseDocument, stringify } from 'yaml';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { type Actor, PRODUCTION_ENV, skepIn } from '../support/team.ts';

/** The secrets of a stack that skep 0.10.0 has released on one server, under a writing client. Each test continues the one before. */

const worker = {
  build: { dockerfile_inline: 'FROM scratch\nADD base.tar /\nCMD ["/entry", "sleep", "100000"]\n' },
  env_file: 'worker.env',
  stop_grace_period: '1s',
  deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } },
};
const WORKER_ENV = 'QUEUE_TOKEN=swordfish4\n';
/** An env file, the docker client and the swarm's templates each interpret a part of it. */
const MAIL_TOKEN = 'swordfish5 $HOME "a" #b {{.Node.ID}} \\n';

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;
let ben: Actor;
let cyd: Actor;
let stopWriting: () => Promise<readonly string[]>;

const tasks = () => Promise.all(['shop_web', 'shop_worker'].map((service) => site.tasksOf(service)));
/** Of the service's latest container, one on each line. */
function variablesOf(service: string, server = 's1'): Promise<string> {
  const container = `$(docker ps -lqf name=shop_${service})`;
  return site.hosts.on(
    server,
    'sh',
    '-c',
    `docker inspect -f '{{range .Config.Env}}{{println .}}{{end}}' ${container} | sort`,
  );
}
const workerVariables = () => variablesOf('worker');

beforeAll(async () => {
  release = buildRelease('91779550');
  site = await startTeamSite('team-sec', ['s1', 's2'], { services: { worker }, release });
  site.ana.write('worker.env', WORKER_ENV);
  await site.ana.type('echo worker.env | tee -a .gitignore .dockerignore');
  await site.ana.type('skep deploy --yes', { SKEP: skepIn(release.directory) });
  await site.ana.type('git commit -qam "Deploy the shop" && git push -q');
  ben = await site.clone('ben');
  stopWriting = site.startWriting();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await stopWriting?.();
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('keeps every task and every secret at the upgrade', async () => {
  const before = await tasks();
  await site.ana.type(`skep install prod --archive ${await site.archive()} --min-ready 5s --yes-i-know prod`);
  await ben.type('skep wait prod --for Deployed --timeout 2m && skep secrets prod --save ../saved');
  const saved = await ben.type('cat ../saved/shop/.env ../saved/shop/worker.env');
  expect([await tasks(), saved]).toEqual([before, PRODUCTION_ENV + WORKER_ENV]);
});

it('lets a colleague add a variable and rotate a key', async () => {
  const values = { KEY: 'swordfish3', MAIL_TOKEN };
  await ben.type('skep deploy --yes --no-build --secret KEY --secret MAIL_TOKEN', values);
  expect([await site.page(), await workerVariables()]).toEqual([
    '1 swordfish3',
    expect.stringContaining(`MAIL_TOKEN=${MAIL_TOKEN}\n`),
  ]);
});

it('releases the revert of a commit that drops a reference', async () => {
  const before = await workerVariables();
  const compose = parseDocument(await ben.type('cat compose.yaml'));
  compose.deleteIn(['services', 'worker', 'env_file']);
  ben.write('compose.yaml', compose.toString());
  await ben.type('git commit -qam "Drop the env file" && git push -q');
  expect([(await site.job()).code, await workerVariables()]).toEqual([0, expect.not.stringContaining('swordfish')]);
  await ben.type('git revert --no-edit HEAD && git push -q');
  expect([(await site.job()).code, await workerVariables()]).toEqual([0, before]);
});

it('does not bring back a wrong value that was rolled back', async () => {
  await ben.type('skep deploy --yes --no-build --secret KEY', { KEY: 'minnow1' });
  await ben.type('skep rollback prod --yes-i-know prod');
  expect(await site.page()).toBe('1 swordfish3');
  expect(await ben.type('skep secrets prod')).toContain('may run with .env (1)');
  expect(await site.job()).toMatchObject({ code: 1, text: expect.stringContaining('--secret .env:KEY') });
  const repair = await ben.type('skep deploy --yes --no-build --secret .env:KEY', { KEY: 'swordfish6' });
  expect([await site.page(), repair]).toEqual(['1 swordfish6', expect.stringContaining('restart web: variable KEY\n')]);
  await ben.type(/skep secrets .* --save /.exec(repair)?.[0].concat('../vault') ?? 'false');
});

it('still releases from a job with skep 0.10, and has lost no acknowledged write', async () => {
  const before = await workerVariables();
  await ben.pushVersion('2');
  const { code, text } = await site.job({ SKEP: skepIn(release.directory) });
  expect([code, await site.page(), await workerVariables()], text).toEqual([0, '2 swordfish6', before]);
  const rows = await stopWriting();
  expect(rows.length).toBeGreaterThan(0);
  expect(await site.rowsOn('s1')).toEqual(expect.arrayContaining([...rows]));
});

it('gives the services the same values on a new server, from git and the saved copy alone', async () => {
  const variablesOn = (server: string) => Promise.all(['web', 'worker'].map((key) => variablesOf(key, server)));
  const before = await variablesOn('s1');
  await site.powerOff('s1');
  cyd = await site.clone('cyd');
  await cyd.type('rm clusters/prod.yaml');
  await site.init(cyd, 's2');
  const spec = parseDocument(await cyd.type('cat clusters/prod.yaml'));
  spec.setIn(['spec', 'stacks'], parse(await cyd.type('git show HEAD:clusters/prod.yaml')).spec.stacks);
  cyd.write('clusters/prod.yaml', spec.toString());
  await cyd.type('cp -R ../vault/shop/. . && skep deploy --yes --secret .env --secret worker.env');
  expect([await site.page('s2'), await variablesOn('s2')]).toEqual(['2 swordfish6', before]);
});

it('redacts the log of a failing service in skep explain, which runs on the manager', async () => {
  const command = ['/entry', 'sh', '-c', 'echo "error: $$QUEUE_TOKEN was rejected"; exit 1'];
  cyd.write('report.yaml', stringify({ services: { sender: { ...worker, command, restart: 'always' } } }));
  await cyd.attempt('skep deploy --yes --name report --file report.yaml --timeout 20s');
  const explain = async () => (await cyd.attempt('skep explain prod report_sender')).text;
  await expect.poll(explain, { interval: 5_000 }).toMatch(/^(?!.*swordfish).*error: \$\{QUEUE_TOKEN\} was rejected/s);
});
