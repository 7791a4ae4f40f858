// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { rollbackRequestOf } from '../../../src/model/stack.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';
import { aReleasedProject } from '../support/released-project.ts';
import { runningServicesOf } from '../support/running-services.ts';
import { aReleasedTeam, aTeam, composeWith, DEVELOPMENT_ENV, PRODUCTION_ENV, type Team } from '../support/team.ts';

const IGNORED = { '.gitignore': '*.env\n/.skep/\n/dist/\n/token\n' };
const outcome = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });
const setting = (env: Record<string, string>) => ({ secrets: Object.keys(env), env });
const shopWith = (services: object, rest = {}) => ({
  'compose.yaml': JSON.stringify({ name: 'shop', services, ...rest }),
});
const webOf = async ({ sim }: Pick<Team, 'sim'>) => (await runningServicesOf(sim, 'shop')).web?.environment;

async function rollBack({ sim, stack, reconcile }: Team, options: { readonly cancel?: true } = {}): Promise<void> {
  const change = rollbackRequestOf(stack() ?? { name: '', hash: '' });
  const at = sim.clock.now();
  sim.intents.push({ id: `r${at}`, kind: 'rollback', change, by: 'ana', at, reason: null, until: null, ...options });
  await reconcile(15);
}

describe('--secret VARIABLE', () => {
  it("reaches a service's env file of any name and format, and never changes the entry", async () => {
    const web = { build: '.', env_file: [{ path: 'web.env', format: 'raw' }] };
    const team = await aTeam({ ...IGNORED, ...shopWith({ web }), 'web.env': 'DB_PASSWORD=changeme\n' });
    const { ana, specText } = team;
    rmSync(join(ana.directory, '.env'));
    const values = { DB_PASSWORD: 'sword "fish" #1', MAIL_TOKEN: 'swordfish2' };
    expect(await ana.deploy(setting(values))).toEqual(outcome(0, 'MAIL_TOKEN in web.env (to web)'));
    expect(await webOf(team)).toEqual(values);

    const spec = specText();
    ana.write(shopWith({ web: { ...web, environment: { A: '${A_KEY:?}', B: '${B_KEY:?}' } } }));
    expect(await ana.deploy()).toEqual(outcome(2, '--secret VARIABLE'));
    expect(await ana.deploy(setting({ A_KEY: 'swordfish3', B_KEY: 'swordfish4' }))).toMatchObject({ code: 0 });
    expect(await ana.deploy()).toEqual(outcome(0, 'Nothing changed'));
    expect([await webOf(team), specText()]).toEqual([{ ...values, A: 'swordfish3', B: 'swordfish4' }, spec]);
  });

  it('names each user of a value, and calls none sent that nothing gets as it is', async () => {
    const image = 'example.com/app:1';
    const services = {
      web: { build: { context: '.', args: ['KEY'] }, secrets: ['api_key'], environment: { DB: '${DATABASE_URL}' } },
      bare: { image, environment: ['KEY'] },
      url: { image, environment: { URL: 'redis://:${KEY}@cache' }, deploy: { replicas: '${COUNT:-1}' } },
      command: { image, command: 'serve --password ${KEY}' },
      secret: { image, secrets: ['key'] },
      config: { image, configs: ['key'] },
      file: { image, env_file: 'file.env' },
    };
    const secrets = { key: { environment: 'KEY' }, api_key: { file: 'token' } };
    const { ana, released } = await aReleasedTeam({
      ...IGNORED,
      ...shopWith(services, { secrets, configs: { key: { content: 'key: ${KEY}' } } }),
      ...{ '.env': `${PRODUCTION_ENV}KEY=swordfish1\n`, 'file.env': 'OTHER=${KEY}\n', token: 'swordfish0' },
    });
    const plan = (env: Record<string, string>) => ana.deploy({ ...setting(env), answers: ['n'] });
    const { output } = await plan({ KEY: 'sword$fish/5', COUNT: '3' });
    expect(output).toContain('(to bare, url, command, secret, config, file, the build of web); COUNT in .env (to url)');
    expect(output).toMatch(/KEY is part of a URL.*previous value of KEY remains in DB of web/s);
    expect(await plan({ KEY: 'sword fish' })).toEqual(outcome(2, 'command would not get exactly that value'));
    expect(await plan({ api_key: 'swordfish6' })).toEqual(outcome(2, 'pass --secret token'));

    ana.write({ '.env': `${ana.read('.env')}EDITED_KEY=swordfish8\n` });
    const early = await ana.deploy({ secrets: ['.env:NEXT_KEY'], env: { NEXT_KEY: 'swordfish7' } });
    expect([early.code, released('.env')], early.output).toEqual([0, expect.stringContaining('NEXT_KEY=swordfish7')]);
    expect(early.output).toMatch(/NEXT_KEY in \.env is only stored.*EDITED_KEY in \.env is only stored/s);
    expect(early.output).not.toContain('Secrets to send');
  });

  it('refuses a blank value, and one on the command line without repeating it', async () => {
    const { ana } = await aReleasedTeam();
    expect.soft(await ana.deploy(setting({ STRIPE_KEY: '\n' }))).toEqual(outcome(2, 'would empty STRIPE_KEY'));
    const assigned = await ana.deploy({ secrets: ['KEY=swordfish6'] });
    expect([assigned, /swordfish/.test(assigned.output)]).toEqual([outcome(2, 'Pass --secret KEY, and export'), false]);
  });

  it('repairs a value without a build, after a rollback that changed no image', async () => {
    const team = await aReleasedTeam();
    const { ana, clone, release } = team;
    const { releasedFrom } = release();
    const rotate = (value: string) => clone('ben').deploy({ ...setting({ STRIPE_KEY: value }), buildMode: 'none' });
    await rotate('swordfish9');
    expect(release().releasedFrom).toBe(releasedFrom);
    await ana.commit('Change 1', { 'compose.yaml': composeWith(1) });
    const late = await ana.deploy({ answers: ['y'], beforeAnswer: () => rollBack(team) });
    expect(late).toEqual(outcome(1, 'STRIPE_KEY in .env, changed by ben'));
    expect(await rotate('swordfish8')).toEqual(outcome(0, 'restart web: variable STRIPE_KEY'));
    expect(await webOf(team)).toMatchObject({ STRIPE_KEY: 'swordfish8' });
  });
});

describe('a value that was rolled back', () => {
  async function aRolledBackTeam(): Promise<Team> {
    const team = await aReleasedTeam();
    await team.ana.deploy(setting({ STRIPE_KEY: 'minnow9' }));
    await rollBack(team);
    return team;
  }

  it('does not return with skep set-image', async () => {
    const team = await aRolledBackTeam();
    const { ana, reconcile, stack } = team;
    const text = ana
      .read('clusters/demo.yaml')
      .replace(/^( *)released: true\n/m, '$&$1built: {web: "example.com/web:2"}\n');
    await ana.commit('Set the image', { 'clusters/demo.yaml': text });
    await ana.push();
    await reconcile(10);
    expect([stack()?.state, (await webOf(team))?.STRIPE_KEY]).toEqual(['Held', 'swordfish2']);
    expect(await ana.deploy()).toEqual(outcome(1, 'add --secret .env:STRIPE_KEY'));
    expect(await ana.deploy(setting({ STRIPE_KEY: 'swordfish3' }))).toEqual(outcome(0, 'variable STRIPE_KEY'));
  });

  it('returns by the command that the plan names, if a run chooses it and changes nothing else', async () => {
    const team = await aRolledBackTeam();
    const { output } = await team.ana.deploy({ ...setting({ STRIPE_KEY: 'minnow9' }), answers: ['n'] });
    expect(output).toContain(SKEP.rollback('demo', 'shop', { cancel: true }));
    await rollBack(team, { cancel: true });
    expect(await webOf(team)).toMatchObject({ STRIPE_KEY: 'minnow9' });
  });

  it('is not saved for a rebuild without a warning', async () => {
    const { ana } = await aRolledBackTeam();
    expect(await ana.secrets({ save: 'saved' })).toEqual(outcome(0, 'may run with .env (1)'));
    expect(ana.read('saved/_replaced/shop/1/.env')).toBe(PRODUCTION_ENV);
  });

  it('is named by skep secrets and by the next plan, also after a withdrawal', async () => {
    const { ana, reconcile } = await aReleasedTeam();
    const labels = '    deploy: {labels: {skep.simulated: fails, skep.backward-compatible: "true"}}\n';
    await ana.commit('Break it', { 'compose.yaml': composeWith(1, labels) });
    await ana.deploy(setting({ LEVEL: 'debug' }));
    await reconcile(5);
    expect(await ana.secrets()).toEqual(outcome(0, 'may run with .env (1)'));
    expect((await ana.deploy({ answers: ['n'] })).output).toMatch(/restart web: image .*variable LEVEL/);
  });
});

describe('skep deploy', () => {
  it('retains the secrets of the copy that a first release replaces, under a controller on this computer', async () => {
    const compose = 'services: {web: {image: "web:1", env_file: .env}}';
    const files = { 'compose.yaml': compose, 'compose.override.yaml': '{}', '.env': 'KEY=swordfish1\n' };
    const { deploy, run, put, read } = await aProjectWithController(files, '0.10');
    await deploy();
    await put('clusters', {
      'prod.yaml': read('prod.yaml').replace(/^( *)format: Compose\n/m, '$&$1released: true\n'),
    });
    await put('My.Shop', { '.env': 'KEY=swordfish2\n' });
    expect(await deploy('--secret', '.env')).toEqual(outcome(0, 'with their previous values'));
    await run('secrets', '--save', 'saved');
    expect(read('../saved/_replaced/myshop/1/.env')).toBe('KEY=swordfish1\n');
  });

  it('does not send a development .env beside --env unasked, and its advice works', async () => {
    const team = await aTeam({ ...IGNORED, '.env': DEVELOPMENT_ENV, 'prod.env': PRODUCTION_ENV });
    const { ana } = team;
    const envFile = 'prod.env';
    const refused = await ana.deploy({ envFile });
    expect(refused).toEqual(outcome(2, 'differ in DATABASE_URL, STRIPE_KEY'));
    expect(await ana.deploy({ envFile, answers: ['n'] })).toEqual(outcome(1, 'Send your .env to demo too?'));
    expect(await ana.deploy({ envFile, secrets: ['.env'], answers: ['n'] })).toEqual(
      outcome(1, 'Deploy shop to demo?'),
    );
    ana.write({ '.env': 'LEVEL=debug\n' });
    expect(await ana.deploy({ envFile })).toEqual(outcome(0, 'Warning: a service also reads .env'));
    ana.write({ 'compose.skep.yaml': `services:\n  web:\n    ${/"(env_file.*?)"/.exec(refused.output)?.[1]}\n` });
    await ana.deploy();
    expect(await webOf(team)).toMatchObject({ STRIPE_KEY: 'swordfish2', LEVEL: 'info' });
  });

  it('refuses an example value, an emptied credential, and a password in the name of a variable', async () => {
    const more = '    volumes: ["./dist:/html:ro"]\n    environment: ["PAY=${STRIPE_KEY}"]\n';
    const files = { '.env.example': DEVELOPMENT_ENV, 'compose.yaml': composeWith(0, more), 'dist/a.js': 'a' };
    const { ana, runner, released } = await aReleasedTeam(files);
    ana.write({ '.env': DEVELOPMENT_ENV });
    expect(await ana.deploy()).toEqual(outcome(2, 'the same DATABASE_URL, STRIPE_KEY as .env.example'));
    const job = runner();
    for (const line of ['STRIPE_KEY=', '']) {
      job.write({ '.env': PRODUCTION_ENV.replace('STRIPE_KEY=swordfish2', line) });
      expect((await job.deploy({ secrets: ['.env'] })).output).toMatch(/empty STRIPE_KEY.*--force.*lacks: dist\/a\.js/);
    }
    job.write({ 'compose.yaml': composeWith(0, more.replace('PAY=', 'PAY:')) });
    expect(await job.deploy()).toEqual(outcome(2, 'contains the value of STRIPE_KEY'));
    expect(released('.env')).toBe(PRODUCTION_ENV);
    expect(await ana.deploy({ secrets: ['.env'] })).toEqual(outcome(0, 'with their previous values'));
  });

  it('keeps a file that leaves git only if git now ignores it, until it is handed back', async () => {
    const web = { build: '.', env_file: ['a.env', 'b.env'].map((path) => ({ path, required: false })) };
    const team = await aReleasedTeam({ ...shopWith({ web }), 'a.env': 'A=1\n', 'b.env': 'B=1\n' });
    const { ana, release } = team;
    ana.git('rm', 'a.env', 'b.env');
    await ana.commit('Untrack them', { '.gitignore': '.env\n/.skep/\nb.env\n' });
    expect([await ana.deploy(), await webOf(team)]).toEqual([outcome(0, 'b.env has left git'), { B: '1' }]);
    await ana.commit('Track it', { '.gitignore': '.env\n/.skep/\n', 'b.env': 'B=2\n' });
    await ana.deploy({ secrets: ['b.env'] });
    expect([release().secrets, await webOf(team)]).toEqual([['stacks/shop/.env'], { B: '2' }]);
  });

  it('names the values that a clone without the ignored copy would replace, or says that it cannot', async () => {
    const compose = (tag: number) =>
      `services: {web: {image: "web:${tag}", env_file: .env, command: serve $KEY, user: u$KEY}}`;
    const files = { 'compose.yaml': compose(1), 'compose.override.yaml': '{}', '.env': 'KEY=swordfish1\nA=1\n' };
    const { deploy, run, put, path, harness, sim } = await aProjectWithController(files);
    await deploy();
    rmSync(path('stacks/myshop/.env'));
    await put('My.Shop', { 'compose.yaml': compose(2), '.env': 'KEY=minnow1\nA=1\n' });
    expect((await run('deploy', 'demo', 'My.Shop')).output).toContain('its values may change too');
    Object.assign(harness.context, { provider: async () => ({ ...sim.provider, close: async () => {} }) });
    expect((await run('deploy', 'demo', 'My.Shop')).output).toContain(
      'command, user, image web:1 → web:2, variable KEY\n',
    );
  });
});

it('skep secrets lists, saves and purges, as the output advises', async () => {
  const { run, deploy, put, read, harness, release, releaseFile } = await aReleasedProject();
  const type = (line: string, ...more: string[]) => run(...line.split(' ').slice(1), ...more);
  await put('My.Shop', { '.env': 'KEY=swordfish2\n' });
  const { output } = await deploy();
  const { files, secrets = [] } = release();
  const outside = { files: { ...files, '../token': encodeFile('swordfish3=') }, secrets: [...secrets, '../token'] };
  writeFileSync(releaseFile, JSON.stringify({ ...release(), ...outside }));
  const saved = await runAdvice(output, SKEP.saveSecrets('demo', 'myshop'), type);
  expect(saved.output).toMatch(/ {2}\.env: KEY\n.*\.env \(1\), replaced by .*: KEY\n/s);
  expect(saved.output).not.toContain('swordfish');
  const names = ['myshop/.env', '_replaced/myshop/1/.env', 'myshop/_parent/_parent/_parent/token', '.gitignore'];
  const texts = names.map((name) => readFileSync(join(harness.dir, 'DIRECTORY', name), 'utf8'));
  expect(texts).toEqual(['KEY=swordfish2\n', 'KEY=swordfish1\n', 'swordfish3=', '*\n']);
  expect(statSync(join(harness.dir, 'DIRECTORY')).mode & 0o777).toBe(0o700);
  expect(await type(SKEP.saveSecrets('demo'))).toEqual(outcome(2, 'exists already'));

  await put('clusters', { 'prod.yaml': read('prod.yaml').replace(/ {2}stacks:.*/s, '') });
  const listed = await runAdvice((await run('secrets', 'demo', '--purge')).output, SKEP.listSecrets('demo'), type);
  expect(await runAdvice(listed.output, SKEP.purgeSecrets('demo', 'myshop'), type)).toEqual(outcome(1, '--yes-i-know'));
  expect(await type(SKEP.purgeSecrets('demo', 'myshop'), '--yes-i-know', 'demo')).toMatchObject({ code: 0 });
  expect(await run('secrets', 'demo')).toEqual(outcome(0, 'stores no release'));
});

describe('skep explain', () => {
  const failing = 'services: {job: {image: job, env_file: .env, deploy: {labels: {skep.simulated: fails}}}}';

  it("redacts a copied stack's values in the log", async () => {
    const files = { 'compose.yaml': failing, 'compose.override.yaml': '{}', '.env': 'DB_HOST=db:5432\n' };
    const { run, deploy, harness, sim, reconcile } = await aProjectWithController(files);
    Object.assign(harness.context, { provider: async () => ({ ...sim.provider, close: async () => {} }) });
    await deploy('--timeout', '0s');
    await reconcile(15);
    expect((await run('explain', 'demo', 'myshop_job')).output).toContain('connecting to ${DB_HOST}');
  });

  it('redacts a replaced value, and omits the log if the secrets cannot be read', async () => {
    const { run, deploy, put, reconcile, releaseFile } = await aReleasedProject('DB_HOST=db:5432\n');
    await put('My.Shop', { 'compose.yaml': failing, '.env': 'DB_HOST=other:5432\n' });
    await deploy('--timeout', '0s');
    await reconcile(15);
    const { output } = await run('explain', 'demo', 'myshop_job');
    writeFileSync(releaseFile, '{');
    const damaged = await run('explain', 'demo', 'myshop_job');
    expect([output, damaged]).toEqual([expect.stringContaining('connecting to ${DB_HOST}'), outcome(0, 'is omitted')]);
    expect(output + damaged.output).not.toContain('db:5432');
  });
});

describe('a release after a change of the project', () => {
  it("tells a colleague how to get production's version of a renamed env file", async () => {
    const team = await aReleasedTeam({
      ...IGNORED,
      ...shopWith({ web: { build: '.', env_file: 'a.env' } }),
      'a.env': 'KEY=swordfish7\n',
    });
    const ben = team.clone('ben');
    ben.write(shopWith({ web: { build: '.', env_file: 'b.env' } }));
    expect(await ben.deploy()).toEqual(outcome(2, SKEP.saveSecrets('demo', 'shop')));
    await ben.secrets({ stack: 'shop', save: '../saved' });
    ben.write({ 'b.env': ben.read('../saved/shop/a.env') });
    expect([(await ben.deploy({ secrets: ['b.env'] })).code, await webOf(team)]).toEqual([0, { KEY: 'swordfish7' }]);
  });

  it('retains the files of a directory that is mounted under /run/secrets', async () => {
    const { ana, runner, released } = await aReleasedTeam({
      '.gitignore': '.env\n/.skep/\n/secrets/\n',
      'compose.yaml': composeWith(0, '    volumes: ["./secrets:/run/secrets:ro"]\n'),
      'secrets/db_password': 'swordfish7',
    });
    await ana.commit('Drop the mount', { 'compose.yaml': composeWith(1) });
    ana.git('push');
    expect(await runner().deploy()).toMatchObject({ code: 0 });
    expect(released('secrets/db_password')).toBe('swordfish7');
  });

  it.each(['move', 'rebuild'])('does not empty a credential of a later .env after a %s', async (event) => {
    const { ana, destination, specText } = await aTeam(shopWith({ web: { build: '.' } }));
    rmSync(join(ana.directory, '.env'));
    await ana.deploy();
    const shop = (build: string) => shopWith({ web: { build, environment: { APP_KEY: '${APP_KEY}' } } });
    await ana.commit('Add a key', shop('.'));
    expect(await ana.deploy(setting({ APP_KEY: 'swordfish7' }))).toMatchObject({ code: 0 });
    if (event === 'move') ana.write({ 'deploy/compose.yaml': shop('..')['compose.yaml'] });
    else {
      const files = { 'project/demo.yaml': encodeFile(specText()) };
      const base = (await destination.read())?.pushed?.digest ?? '';
      await destination.publish({ layer: 'pushed', files, commit: ana.head(), by: 'ana', base });
    }
    expect(await ana.deploy({ files: event === 'move' ? ['deploy/compose.yaml'] : [] })).toEqual(outcome(2, 'APP_KEY'));
    expect(await ana.deploy(setting({ APP_KEY: 'swordfish7' }))).toMatchObject({ code: 0 });
  });

  it('follows git for an env file that is reverted and added again', async () => {
    const team = await aReleasedTeam(IGNORED);
    const { ana } = team;
    const feature = (value: number) => ({
      ...shopWith({ web: { build: '.', env_file: ['.env', 'web.env'] } }),
      '.gitignore': `${IGNORED['.gitignore']}!web.env\n`,
      'web.env': `A=${value}\n`,
    });
    await ana.commit('Add web.env', feature(1));
    await ana.deploy();
    ana.git('revert', '--no-edit', 'HEAD');
    await ana.deploy();
    await ana.commit('Add the corrected web.env', feature(2));
    await ana.deploy();
    expect(await webOf(team)).toMatchObject({ A: '2' });
  });

  it("does not give a removed, converted stack's secrets to another project", async () => {
    const { ana, clone, destination, release } = await aTeam();
    await ana.deploy();
    const ben = clone('ben');
    ben.git('remote', 'set-url', 'origin', `file://${ben.directory}/other.git`);
    ben.write({ '.env': DEVELOPMENT_ENV });
    const files = {
      'project/demo.yaml': encodeFile(ben.read('clusters/demo.yaml')),
      'releases/shop.json': encodeFile(JSON.stringify({ ...release(), origin: {}, commit: null })),
    };
    const base = (await destination.read())?.pushed?.digest ?? '';
    await destination.publish({ layer: 'pushed', files, commit: ben.head(), by: 'ana', base });
    expect(await ben.deploy()).toEqual(outcome(2, 'removed stack shop'));
    expect(await ben.deploy({ isForced: true })).toMatchObject({ code: 0 });
  });
});
