import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { runProgram } from '../../../src/base/run-program.ts';
import { renderRelease } from '../../../src/compose/render-release.ts';
import { stacksSchema } from '../../../src/model/cluster-spec/stacks-schema.ts';
import { localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { aBuiltProject } from '../support/built-project.ts';
import { aController, put } from '../support/status-builder.ts';

const ROUTE = ['--route', 'shop.test=web:8000'];
const CHECKED = { Healthcheck: { Test: ['CMD', 'bin/check'], Interval: 1.5e9, StartPeriod: 30e9, Retries: 0 } };
const CHECK = { test: ['CMD', 'bin/check'], interval: '1500ms', startPeriod: '30s' };
const APP = { build: '.' };
/** The command would wait for a controller that is alive. */
const LONG_AGO = '2020-01-01T00:00:00.000Z';
const WITH_DATA = { ...APP, volumes: ['data:/data'] };

type BuiltProject = Awaited<ReturnType<typeof aBuiltProject>>;
const asked = ({ questions }: BuiltProject) => questions.flatMap((text) => /Does (\S+) hold/.exec(text)?.[1] ?? []);
const runOlderController = ({ harness }: BuiltProject) =>
  put(harness.dir, 'status/_controller.json', aController({ version: '0.9.0', beatAt: LONG_AGO }));

describe('the question about plain files', () => {
  it('comes once for each volume of a built, routed or published service, and both answers are stored', async () => {
    const project = await aBuiltProject({
      web: { image: 'web', volumes: ['uploads:/uploads', 'data:/data'] },
      worker: { ...APP, volumes: ['uploads:/uploads', '/built'] },
      admin: { image: 'admin', ports: ['81:80'], volumes: ['/srv/admin:/files'] },
      internal: { image: 'internal', volumes: ['/state'] },
      db: { image: 'postgres:17', ports: ['5432:5432'], volumes: ['/var/lib/postgresql/data'] },
      labelled: { ...APP, volumes: ['/files'], deploy: { labels: { 'skep.plain-files': 'true' } } },
    });
    project.volumeAnswers.push('yse', 'Y', 'no', 'y', '');
    project.answers.push('y', 'y');
    await project.run(...ROUTE);
    expect(asked(project)).toEqual(['uploads', 'data', 'worker_built', '/srv/admin']);
    expect(project.entry().plainFiles).toEqual({ uploads: true, data: false, worker_built: true });
    await project.run();
    expect(asked(project).slice(4)).toEqual(['/srv/admin']);
  });

  it('gets a new answer after each typo, and never that for another volume', async () => {
    const project = await aBuiltProject({ web: { ...APP, volumes: ['uploads:/uploads', 'data:/data'] } });
    project.volumeAnswers.push('yse', 'y', 'on', 'm', 'n');
    project.answers.push('y');
    await project.run();
    expect(project.entry().plainFiles).toEqual({ uploads: true, data: false });
  });

  it('is not answered by --yes, nor asked while the controller would reject the field', async () => {
    const project = await aBuiltProject({ web: WITH_DATA });
    project.volumeAnswers.push('y');
    await project.run('--yes');
    await runOlderController(project);
    project.answers.push('y');
    await project.run();
    expect([asked(project), project.entry().plainFiles]).toEqual([[], undefined]);
  });
});

describe("a built image's HEALTHCHECK", () => {
  it('counts for a new service, unless it is a worker or a job, or its file decides', async () => {
    const command = ['bin/other'];
    const { build, run, entry } = await aBuiltProject({
      web: { ...APP, command, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
      plain: APP,
      api: { ...APP, command, expose: [80] },
      admin: { ...APP, command, ports: ['81:80'] },
      worker: { ...APP, command },
      migrate: APP,
      off: { ...APP, healthcheck: { disable: true } },
      own: { ...APP, healthcheck: { test: 'own' } },
    });
    await build(CHECKED);
    expect(await run('--yes', ...ROUTE)).toContain(
      'web: a release must now pass the HEALTHCHECK of its image: bin/check',
    );
    expect(entry().imageChecks).toEqual({ web: CHECK, plain: CHECK, api: CHECK, admin: CHECK });
  });

  it('is read by the inspection that identifies the image', async () => {
    const { run, calls } = await aBuiltProject({ web: APP });
    await run('--yes');
    expect(calls().match(/^image inspect/gm)).toHaveLength(1);
  });

  it('follows the image, and stays without a build', async () => {
    const { build, run, entry } = await aBuiltProject({ web: APP });
    await build(CHECKED);
    await run('--yes');
    expect(await run('--yes', '--no-build')).not.toContain('HEALTHCHECK');
    expect(entry().imageChecks).toEqual({ web: CHECK });
    await build({ Healthcheck: { Test: ['NONE'] } });
    await run('--yes');
    expect(entry().imageChecks).toEqual({});
  });

  it("is stored in a released stack's release, which the controller renders, and stays without a build", async () => {
    const { build, run, entry, put: write, read, path, harness } = await aBuiltProject({ web: APP });
    await run('--yes', ...ROUTE);
    const document = parse(read('prod.yaml'));
    document.spec.stacks[0].released = true;
    await write('clusters', { 'prod.yaml': stringify(document) });
    const paths = { specs: path(''), status: join(harness.dir, 'status'), state: join(harness.dir, '.skep') };
    async function renderedCheck() {
      const [declared] = stacksSchema.parse([entry()]);
      const release = (await localReleaseStore('prod', paths).read()).releaseOf(entry().name);
      const access = { directory: paths.specs, run: runProgram, decrypt: () => Promise.reject(new Error('no key')) };
      const result =
        declared && (await renderRelease(declared, JSON.stringify(release), access, harness.context.signal));
      return result?.ok ? result.value.file.services.web?.healthcheck : result?.problem;
    }
    await build(CHECKED);
    expect(await run('--yes')).toContain('web: a release must now pass the HEALTHCHECK');
    expect([entry().imageChecks, await renderedCheck()]).toMatchObject([undefined, { test: CHECK.test }]);
    expect(await run('--yes', '--no-build')).not.toContain('HEALTHCHECK');
    expect(await renderedCheck()).toMatchObject({ test: CHECK.test });
    await build({});
    await run('--yes');
    expect(await renderedCheck()).toEqual({ disable: true });
  });

  it.each([
    ['keep its old task', ROUTE],
    ['restart its old version', []],
  ])('is gained by a running service whose failed release would %s', async (_, flags) => {
    const { build, run, entry } = await aBuiltProject({ web: APP });
    await run('--yes', ...flags);
    await build(CHECKED);
    await run('--yes');
    expect(entry().imageChecks).toEqual({ web: CHECK });
  });

  it('is off for one that would stay down, until a person agrees', async () => {
    const { build, run, entry, answers } = await aBuiltProject({ web: WITH_DATA });
    await run('--yes', ...ROUTE);
    await build(CHECKED);
    expect(await run('--yes')).toContain('is off because a release that fails it would stay down');
    await build(CHECKED);
    answers.push('n', 'y');
    await run();
    expect(entry().imageChecks).toBeUndefined();
    await build(CHECKED);
    answers.push('y', 'y');
    await run();
    expect(entry().imageChecks).toEqual({ web: CHECK });
  });

  it('is off for one whose restart depends on its secrets', async () => {
    const { build, run, entry } = await aBuiltProject({ web: { ...APP, environment: { TOKEN: 'a' } } });
    await run('--yes');
    await build(CHECKED);
    expect(await run('--yes')).toContain('is off because a release that fails it may stay down');
    expect(entry().imageChecks).toBeUndefined();
  });

  it('is off under an older controller, and its upgrade restarts no unchanged service', async () => {
    const project = await aBuiltProject({ web: APP });
    const { build, run, entry, harness } = project;
    await build(CHECKED);
    await runOlderController(project);
    expect(await run('--yes', ...ROUTE)).toContain('is off until every controller of prod has run skep 0.10');
    await put(harness.dir, 'status/_controller.json', aController({ version: '0.10.0', beatAt: LONG_AGO }));
    expect(await run('--yes')).toContain('is off until its next image');
    expect(entry().imageChecks).toBeUndefined();
  });

  it('is off in edition 1', async () => {
    const { build, run, entry } = await aBuiltProject({ web: APP });
    await build(CHECKED);
    expect(await run('--yes', '--edition', '1')).toContain('is off until the stack has edition 2');
    expect(entry().imageChecks).toBeUndefined();
  });
});

describe("an image's VOLUME", () => {
  it('gets no volume if it is scratch, unless a broker or a backup needs it', async () => {
    const { build, pulled, run, entry } = await aBuiltProject({
      web: APP,
      saved: { ...APP, deploy: { labels: { 'skep.backup': 'files' } } },
      kafka: { image: 'kafka' },
    });
    await build({ Volumes: { '/tmp': {}, '/uploads': {} } });
    pulled.set('kafka', ['/tmp']);
    await run('--yes');
    expect(entry().imageVolumes).toEqual({ web: ['/uploads'], saved: ['/tmp', '/uploads'], kafka: ['/tmp'] });
  });

  it('stays if the entry lists it, until the edit that the plan names', async () => {
    const { build, run, entry, harness } = await aBuiltProject({ web: APP });
    await build({ Volumes: { '/tmp': {} } });
    await run('--yes');
    await harness.run('update', 'prod', '--set', 'spec.stacks[0].imageVolumes={web: [/tmp]}');
    expect(await run('--yes')).toMatch(/To unpin it, remove web from imageVolumes.*myshop_web_tmp stays on the node/);
    expect(entry().imageVolumes).toEqual({ web: ['/tmp'] });
    await harness.run('update', 'prod', '--set', 'spec.stacks[0].imageVolumes={}');
    expect(await run('--yes')).not.toContain('pinned');
    expect(entry().imageVolumes).toEqual({});
  });

  it('of a cache or a database client is named with the label that frees it', async () => {
    const db = { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] };
    const [cache, dump] = [{ image: 'redis:7' }, { image: 'postgres:17', volumes: ['uploads:/dumps'] }];
    const { pulled, run, edit, entry } = await aBuiltProject({ db, cache, dump });
    pulled.set('redis:7', ['/data']).set('postgres:17', ['/var/lib/postgresql/data']);
    const output = await run();
    expect(output).toMatch(/cache is pinned .* add skep.data: discard/);
    expect(output).toMatch(/dump gets a volume .* add skep.database: client/);
    expect(output).not.toContain('starts with an empty');
    const labelled = (service: object, labels: object) => ({ ...service, deploy: { labels } });
    await edit({
      db,
      cache: labelled(cache, { 'skep.data': 'discard' }),
      dump: labelled(dump, { 'skep.database': 'client' }),
    });
    await run('--yes');
    expect(entry().imageVolumes).toBeUndefined();
  });

  it('that a running service gains starts empty, which the plan says, and a person is asked separately', async () => {
    const { pulled, run, entry, answers, questions } = await aBuiltProject({ minio: { image: 'minio' } });
    pulled.set('minio', ['/data']);
    await run('--yes', '--edition', '1');
    answers.push('n');
    const output = await run('--edition', '2');
    expect(output).toMatch(/minio starts with an empty \/data.*docker cp .*myshop_minio\):\/data myshop_minio-data/);
    expect(output).toContain('minio is pinned to one node');
    expect([questions, entry().edition]).toEqual([[expect.stringContaining('present files in /data of minio')], 1]);
    expect(await run('--yes', '--edition', '2')).toContain('starts with an empty /data');
    expect(entry().imageVolumes).toEqual({ minio: ['/data'] });
    expect(await run('--yes')).not.toContain('starts with an empty');
  });
});

describe('a dropped bind of source code', () => {
  const web = { ...APP, volumes: ['.:/app'] };

  it.each<[string, object, object]>([
    ["image's working directory", {}, { WorkingDir: '/app' }],
    ['working_dir', { working_dir: '/app/src' }, {}],
    ["image's command", {}, { Cmd: ['/bin/sh', '-c', 'exec /app/bin/start'] }],
    ['entrypoint', { entrypoint: 'app/start' }, { Cmd: ['other'] }],
  ])('refuses a new service whose %s needs it, if the image has no files there', async (_, keys, config) => {
    const { build, deploy, output, isUntouched, calls } = await aBuiltProject({ web: { ...web, ...keys } });
    await build(config, ['/app/']);
    expect([await deploy('--yes'), isUntouched()]).toEqual([2, true]);
    expect(output()).toMatch(/compose.yaml:1:\d+: service web: .*could not start.*add "COPY \. \/app" to Dockerfile/);
    expect(calls()).toContain('rm --volumes container');
  });

  it('refuses no service whose mount is left out, as the refusal advises', async () => {
    const { build, deploy, output, put, run } = await aBuiltProject({ web });
    await build({ WorkingDir: '/app' });
    expect([await deploy('--yes'), output()]).toEqual([
      2,
      expect.stringContaining('"volumes: !override" in compose.skep'),
    ]);
    await put('My.Shop', { 'compose.skep.yaml': 'services: {web: {volumes: !override []}}' });
    expect(await run('--yes')).not.toContain('COPY');
  });

  it('is a warning if nothing needs it, or the service runs already', async () => {
    const { build, run, entry } = await aBuiltProject({ web });
    const warning = /its image has no files there\. To ship the code, add "COPY \. \/app"/;
    expect(await run('--yes')).toMatch(warning);
    const before = entry().built;
    await build({ WorkingDir: '/app' });
    expect(await run('--yes')).toMatch(warning);
    expect(entry().built).not.toEqual(before);
  });

  it("is a warning if the image has other files, but not the command's", async () => {
    const { build, run, put } = await aBuiltProject({ web });
    const config = { WorkingDir: '/app', Cmd: ['bin/rails', 'server'] };
    await put('My.Shop', { 'bin/rails': '' });
    await build(config, ['/app']);
    expect(await run('--yes')).toContain('its image has no /app/bin/rails');
    await build(config, ['/app', '/app/bin/rails']);
    expect(await run('--yes')).not.toContain('COPY');
  });

  it('is reported as unknown if the image cannot be read', async () => {
    const { build, run, put } = await aBuiltProject({ web });
    await build({ WorkingDir: '/app' });
    await put('bin', { broken: '' });
    expect(await run('--yes')).toContain('has its source code is unknown: no space left');
  });
});

describe('the plan', () => {
  it("says once that a volume keeps the first image's files", async () => {
    const { build, run } = await aBuiltProject({ web: { ...APP, volumes: ['data:/static', 'uploads:/media'] } });
    const covered = async () => (await run('--yes')).match(/\S+(?= gets the image's files only once)/g);
    await build({}, ['/static', '/media/']);
    expect(await covered()).toEqual(['/static']);
    await build({}, ['/static']);
    expect(await covered()).toBeNull();
  });

  it('creates a missing external network once the plan is confirmed, and names one that belongs to one node', async () => {
    const web = { image: 'web', networks: ['edge'] };
    const { run, networks, created } = await aBuiltProject(
      { web },
      { networks: { edge: { external: true, name: 'proxy' } } },
    );
    const create = 'skep docker prod -- network create --driver overlay --attachable proxy';
    expect([await run(), created]).toEqual([expect.stringMatching(/networks to create:\s+proxy/), []]);
    await run('--yes');
    expect(created).toEqual([{ Name: 'proxy', Driver: 'overlay', Attachable: true, CheckDuplicate: true }]);
    expect(await run('--yes')).toContain('The files are written');
    networks.set('proxy', { Scope: 'local', Driver: 'bridge' });
    expect(await run('--yes')).toMatch(new RegExp(`is a bridge network of m1.*docker network rm proxy.*${create}`));
    networks.set('proxy', { Scope: 'swarm', Driver: 'overlay' });
    expect(await run('--yes')).not.toContain('external network');
    expect(created).toHaveLength(2);
  });

  it("does not create an external network that is another stack's own", async () => {
    const networks = { default: { external: true, name: 'db_default' } };
    const { run, created } = await aBuiltProject({ web: { image: 'web' } }, { networks });
    expect([await run('--yes'), created]).toEqual([expect.stringContaining('Deploy the stack db first'), []]);
  });

  it("prints the constraint that keeps Traefik's Docker provider with its services", async () => {
    const socket = ['/var/run/docker.sock:/var/run/docker.sock'];
    const { run, put } = await aBuiltProject({
      proxy: { image: 'traefik:v3', command: ['--providers.docker'], volumes: socket },
      web: { image: 'web', labels: ['traefik.enable=true'] },
      db: { image: 'db', labels: ['traefik.enable=false'] },
      watcher: { image: 'watchtower', volumes: socket },
    });
    const [, keys, edit] = /give (.*) this: (.*)/.exec(await run('--yes')) ?? [];
    expect([keys, edit]).toEqual(['proxy, web', 'deploy: {placement: {constraints: [node.hostname==w1]}}']);
    await put('My.Shop', { 'compose.skep.yaml': `services:\n  proxy:\n    ${edit}\n` });
    expect(await run('--yes')).toContain(`give web this: ${edit}`);
    await put('My.Shop', { 'compose.skep.yaml': `services:\n  proxy:\n    ${edit}\n  web:\n    ${edit}\n` });
    expect(await run('--yes')).not.toContain('Docker provider');
  });
});
