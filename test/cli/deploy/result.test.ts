// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../src/cli/run-cli.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';

const compose = (web = '', more = '') =>
  `services:\n  web: {image: "web:\${TAG}", environment: {KEY: "\${KEY}"}${web}}\n  cache: {image: memcached}\n${more}`;
const FILES = { 'compose.yaml': compose(), 'compose.override.yaml': '{}', '.env': 'TAG=1\nKEY=a' };
const BROKEN = 'services: {web: {image: web, ports: ["81:80"], deploy: {labels: {skep.simulated: fails}}}}';

describe('the result of skep deploy', () => {
  it('says that nothing changed, and names the tags that stay, with a way to follow them', async () => {
    const { deploy, run, spec } = await aProjectWithController(FILES);
    const first = await deploy();
    expect(first.code, first.output).toBe(0);
    expect(first.output).not.toMatch(/Nothing changed|not resolved/);
    const { code, output } = await deploy();
    expect(code).toBe(0);
    expect(output).toMatch(/None of them changes.*Nothing changed.*not resolved again.*memcached, web:1/s);
    await runAdvice(output, SKEP.update('demo', "'spec.stacks[0].images'", 'Follow'), (line) =>
      run(...line.replaceAll("'", '').split(' ').slice(1)),
    );
    expect(spec().stacks[0].images).toBe('Follow');
    await deploy();
    expect((await deploy()).output).toContain(SKEP.retry('demo', 'stack/myshop'));
  });

  it('names the command that waits for the watch, which fails if the release then crashes', async () => {
    const { deploy, put, run } = await aProjectWithController({
      ...FILES,
      'compose.yaml': compose('', '  api: {image: api}'),
    });
    expect((await deploy()).output).toMatch(/(api, cache|cache, api): .*the previous version restarts/);
    await put('My.Shop', { '.env': 'TAG=crashes-40s\nKEY=b' });
    const { code, output } = await deploy();
    expect(code, output).toBe(0);
    const waited = await runAdvice(output, SKEP.waitForWatch('demo', 'myshop', '5m'), (line) =>
      run(...line.split(' ').slice(1)),
    );
    expect(waited.code, waited.output).toBe(1);
    const again = await deploy();
    expect([again.code, again.output]).toEqual([1, expect.stringContaining('The previous release failed: tasks of')]);
  });

  it('predicts a failure from what runs: a script that has finished, and a version that is down', async () => {
    const labels = { 'skep.backward-compatible': 'true' };
    const filesOf = (tag: string, script: string) => ({
      'compose.yaml': JSON.stringify({
        services: {
          web: { image: `web:${tag}`, environment: { DB_HOST: 'rds' }, deploy: { labels } },
          seed: { image: 'seed:finishes-1s', command: [script] },
        },
      }),
    });
    const { deploy, put } = await aProjectWithController(filesOf('1', 'a'));
    await deploy();
    await put('My.Shop', filesOf('fails', 'b'));
    const { output } = await deploy();
    expect(output).toMatch(/web: .*stays down .* does not wait for job seed/);
    expect(output).not.toMatch(/seed: .*the previous version restarts/);
    await put('My.Shop', filesOf('3', 'b'));
    expect((await deploy()).output).toMatch(/web: .*stays down .* its present version is not running/);
  });

  it('names the services that restart and why, without values, and only new ports and warnings', async () => {
    const loopback = '  db: {image: db, ports: ["127.0.0.1:5432:5432", "90:90"]}\n';
    const { deploy, put } = await aProjectWithController({
      ...FILES,
      'compose.yaml': compose(', deploy: {replicas: 3}', loopback),
    });
    expect((await deploy()).output).toMatch(/90\/tcp.*loopback.*skep forward (?!NAME)/s);
    await put('My.Shop', { '.env': 'TAG=1\nKEY=swordfish' });
    const second = (await deploy()).output;
    expect(second).toMatch(/Changes:\n {2}restart web: variable KEY\n/);
    expect(second).toContain('1 earlier warning');
    expect(second).not.toMatch(/swordfish|loopback|90\/tcp|Nothing changed/);
    await put('My.Shop', {
      'compose.yaml': compose(', deploy: {replicas: 2}', '  api: {image: api, ports: ["91:91"]}'),
    });
    expect((await deploy()).output).toMatch(
      /create api.*update web without a restart: replicas 3 → 2.*remove db.*Ports:\n {2}91/s,
    );
    await put('My.Shop', { '.env': 'TAG=2\nKEY=other' });
    const fourth = (await deploy()).output;
    expect(fourth).toContain('restart web: image web:1 → web:2, variable KEY\n');
    expect(fourth).not.toContain('not resolved');
    await put('My.Shop', { 'compose.yaml': compose(', deploy: {replicas: 2, endpoint_mode: dnsrr}') });
    expect((await deploy()).output).toContain('restart web: endpoint_mode');
  });

  it("is the hold that the plan showed, in the controller's words, and that the question named", async () => {
    const withVolume = (name: string) => compose(`, volumes: ["${name}:/data"]`, `volumes: {${name}: {}}`);
    const project = await aProjectWithController({ ...FILES, 'compose.yaml': withVolume('old') });
    const { deploy, run, put, reconcile, stack, harness } = project;
    await deploy();
    await reconcile(5);
    await put('My.Shop', { 'compose.yaml': withVolume('new') });
    const questions: string[] = [];
    Object.assign(harness.context, { ask: async (question: string) => `${questions.push(question) && 'y'}` });
    const { code, output } = await run('deploy', 'demo', 'My.Shop');
    const [, hold = ''] = /will hold this deployment:\n {2}([^;\n]+)/.exec(output) ?? [];
    expect([code, stack()?.state, questions], output).toEqual([1, 'Held', [expect.stringContaining('will hold it')]]);
    expect(hold).toContain('myshop_old');
    expect(stack()?.because).toContain(hold);
    expect(output).toContain('Stack myshop is held: ');
  });

  it("says that a removed service's data stays, and shows the edit that gives it to a later service", async () => {
    const withService = (key: string, volume: string, volumes = `volumes: {${volume}: {}}`) => ({
      'compose.yaml': compose('', `  ${key}: {image: app, volumes: ["${volume}:/data"]}\n${volumes}`),
    });
    const { deploy, put, reconcile } = await aProjectWithController({ ...FILES, ...withService('app', 'old') });
    await deploy();
    await reconcile(5);
    await put('My.Shop', { 'compose.yaml': compose() });
    expect((await deploy()).output).toContain('remove app: its data stays in myshop_old\n');
    await reconcile(5);
    await put('My.Shop', withService('api', 'new'));
    const held = (await deploy()).output;
    expect(held).toMatch(/will hold this deployment:\n {2}myshop_api would start with the empty volume myshop_new/);
    expect(held).toContain('or deploy the files unchanged, and then confirm with the command');
    await put('My.Shop', withService('api', 'new', /"(volumes: .*?)"/.exec(held)?.[1]));
    const { code, output } = await deploy();
    expect(code, output).toBe(0);
  });

  it('is that of its own stack, while another one fails', async () => {
    const { deploy, run, put, stack } = await aProjectWithController(FILES);
    await put('staging', { 'compose.yaml': BROKEN });
    expect((await run('deploy', 'demo', 'staging', '--yes', '--timeout', '15m')).code).toBe(1);
    expect(stack('staging')?.state).toBe('Failed');
    const { code, output } = await deploy();
    expect([code, stack()?.state], output).toEqual([0, 'Healthy']);
    expect(output).not.toContain('staging');

    await run('update', 'demo', '--set', 'spec.stacks[1].after=[staging]');
    await put('My.Shop', { '.env': 'TAG=2\nKEY=a' });
    expect(await deploy()).toMatchObject({
      code: 1,
      output: expect.stringMatching(/is not deployed: stack staging/),
    });
  });

  it('tries a withdrawn version again with the same files, and is a failure if that fails again', async () => {
    const { deploy, put, reconcile, stack } = await aProjectWithController(FILES);
    await deploy();
    await reconcile(5);
    await put('My.Shop', { 'compose.yaml': compose(', user: "1", deploy: {labels: {skep.simulated: fails}}') });
    expect((await deploy('--timeout', '15m')).code).toBe(1);
    await reconcile(15);
    const { at } = stack()?.rollback ?? {};
    expect(at).toBeDefined();
    expect(await deploy('--timeout', '15m')).toMatchObject({
      code: 1,
      output: expect.stringMatching(/withdrew the new version/),
    });
    expect(stack()?.rollback?.at).not.toBe(at);
  });

  it('predicts no failure for files that only revert a withdrawn secret', async () => {
    const web = 'image: web, ports: ["81:80"], healthcheck: {test: "true"}';
    const filesOf = (token: string, labels = '') => ({
      'compose.yaml': `services: {web: {${web}, environment: {TOKEN: ${token}},
        deploy: {update_config: {order: start-first}, labels: {${labels}}}}}`,
      'compose.override.yaml': '{}',
    });
    const { deploy, put, reconcile, stack } = await aProjectWithController(filesOf('a'), '0.12');
    await deploy();
    await reconcile(5);
    await put('My.Shop', filesOf('b', 'skep.simulated: fails'));
    await deploy('--timeout', '1m');
    await reconcile(15);
    expect(stack()?.rollback, stack()?.because).toBeDefined();
    await put('My.Shop', filesOf('a'));
    const { output } = await deploy();
    expect(output).toContain('None of them changes');
    expect(output).not.toContain('stays down');
  });

  it('needs no answer if nothing changes, and says after an interrupt that the release continues', async () => {
    const { deploy, run, put, harness, sim } = await aProjectWithController(FILES);
    await deploy();
    expect(await run('deploy', 'demo', 'My.Shop')).toMatchObject({ code: 0 });
    await put('My.Shop', { '.env': 'TAG=2\nKEY=a' });
    const clock = { ...sim.clock, sleep: async () => harness.stop.abort() };
    expect(await runCli(['deploy', 'demo', 'My.Shop', '--yes'], { ...harness.context, clock })).not.toBe(0);
    expect(harness.stderr.text()).toMatch(/the release continues.*skep rollback demo myshop/);
  });

  it('says that nothing was released after an interrupt that comes just after the answer', async () => {
    const { run, harness, spec } = await aProjectWithController(FILES);
    Object.assign(harness.context, {
      ask: async () => {
        harness.stop.abort();
        return 'y';
      },
    });
    const { code, output } = await run('deploy', 'demo', 'My.Shop');
    expect([code, output, spec().stacks]).toEqual([1, expect.stringContaining('Nothing was released'), undefined]);
  });

  it('is a failure while the cluster is paused', async () => {
    const { deploy, run, put, reconcile } = await aProjectWithController(FILES);
    await deploy();
    await run('pause', 'demo');
    await reconcile(2);
    await put('My.Shop', { '.env': 'TAG=2\nKEY=a' });
    expect(await deploy()).toMatchObject({ code: 1, output: expect.stringContaining('is not deployed: ') });
  });

  it('is a refusal if a running service has the port, although its files cannot be read here', async () => {
    const { deploy, run, put, read } = await aProjectWithController({
      ...FILES,
      'compose.yaml': compose(', ports: ["81:80"]'),
    });
    await deploy();
    await put('clusters/stacks/myshop', { 'compose.yaml': '[' });
    await put('blog', { 'compose.yaml': BROKEN });
    const { code, output } = await run('deploy', 'demo', 'blog', '--yes');
    expect([code, read('prod.yaml').includes('blog')]).toEqual([2, false]);
    expect(output).toContain('port 81/tcp, which myshop_web already has');
  });

  it('comes from a new attempt if the same files failed to pull an image, but not after another failure', async () => {
    const noImage = compose(', deploy: {labels: {skep.simulated: no-image}}');
    const { deploy, put, spec, stack } = await aProjectWithController({ ...FILES, 'compose.yaml': noImage });
    expect((await deploy('--timeout', '15m')).code).toBe(1);
    const failedAt = stack()?.since;
    const { output } = await deploy('--registry-auth', '--timeout', '15m');
    expect(output).toMatch(/retry requested/);
    expect([spec().stacks[0].registryAuth, stack()?.since === failedAt]).toEqual([true, false]);

    await put('My.Shop', { 'compose.yaml': BROKEN });
    await deploy('--timeout', '15m');
    expect(await deploy()).toMatchObject({ code: 1, output: expect.not.stringContaining('retry requested') });
  });
});
