import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { describeServiceResults } from '../../../src/cli/deploy/service-results.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { routesOf } from '../../../src/model/sites/route.ts';
import type { ServiceStatus } from '../../../src/model/status/service-status.ts';
import type { Services } from '../../../src/providers/services.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';
import { aReleasedTeam, aTeam, composeWith } from '../support/team.ts';

const FAILS = { deploy: { labels: { 'skep.simulated': 'fails' } } };

function composeOf(code: number, keys: { web?: object; migrate?: object } = {}) {
  const app = { build: { context: '.', args: { CODE: `${code}` } }, env_file: '.env' };
  const migrated = { ...app, depends_on: { migrate: { condition: 'service_completed_successfully' } } };
  const services = {
    cache: { image: 'memcached:1' },
    migrate: { ...app, ...keys.migrate },
    web: { ...migrated, ports: ['80:80'], healthcheck: { test: 'true' }, ...keys.web },
    worker: migrated,
  };
  return { 'compose.yaml': JSON.stringify({ name: 'shop', services }) };
}

const linesOf = (output: string): string[] => output.trimEnd().split('\n');

describe('the last lines of skep deploy', () => {
  it('name the version of each changed service, after a good release, a crash and a failed migration', async () => {
    const { ana, reconcile } = await aReleasedTeam(composeOf(0));
    async function release(files: Record<string, string>) {
      await reconcile(5);
      await ana.commit('Change', files);
      const progress: string[] = [];
      const { code, output } = await ana.deploy({
        isTerminal: true,
        answers: ['y'],
        showProgress: (line) => progress.push(line),
      });
      return { code, progress, lines: linesOf(output), commit: ana.head().slice(0, 8) };
    }

    const good = await release(composeOf(1));
    expect(good.lines.slice(-5)).toEqual([
      `Stack shop is running on demo at ${good.commit}.`,
      `  migrate  completed with the new version (${good.commit})`,
      `  web      runs the new version (${good.commit})`,
      `  worker   runs the new version (${good.commit})`,
      expect.stringMatching(/^Next: .*skep wait demo/),
    ]);
    expect(good.progress).toContainEqual(expect.stringContaining('Deploying'));

    const crash = await release(composeOf(2, { web: FAILS }));
    expect([crash.code, ...crash.lines.slice(-2)]).toEqual([
      1,
      `  web      runs the previous version (${good.commit}), because the new one failed`,
      'Next: correct web, and run this command again',
    ]);

    const migration = await release(composeOf(3, { migrate: FAILS }));
    expect(migration.progress[0]).toContain('Waiting');
    expect(migration.lines.slice(-4)).toEqual([
      `  web      runs the previous version (${good.commit})`,
      expect.stringContaining('  worker   runs the previous version'),
      expect.stringContaining(`  migrate  failed with the new version (${migration.commit})`),
      'Next: correct migrate, and run this command again',
    ]);
  });

  it("have the log of each failed service, and name production's own .env once", async () => {
    const { ana, reconcile } = await aReleasedTeam(composeOf(0));
    const { services } = JSON.parse(composeOf(1, { web: FAILS })['compose.yaml']);
    await reconcile(5);
    await ana.commit('Crash', {
      'compose.yaml': JSON.stringify({
        name: 'shop',
        services: { ...services, worker: { ...services.worker, ...FAILS } },
      }),
      '.env': 'STRIPE_KEY=mine\n',
    });
    const { output } = await ana.deploy({ isTerminal: true, answers: ['n', 'y'] });
    expect(output.match(/Production keeps its|log of \w+:|Next: correct [\w ]+/g), output).toEqual([
      'Production keeps its',
      'log of shop_web:',
      'log of shop_worker:',
      'Next: correct web and worker',
    ]);
  });

  it('name an out-of-memory kill that only the node knows of, with the limit', async () => {
    const { ana, sim, reconcile } = await aReleasedTeam(composeOf(0));
    const { inspect } = sim.provider.services as Services;
    Object.assign(sim.provider.services as Services, {
      containerState: async () => ok({ oomKilled: true, unhealthy: false, healthCheckOutput: null }),
      async inspect(...args) {
        const found = await inspect(...args);
        if (!found.ok) return found;
        return ok({ ...found.value, tasks: found.value.tasks.map((task) => ({ ...task, memoryLimitBytes: 2 ** 26 })) });
      },
    } satisfies Partial<Services>);
    await reconcile(5);
    await ana.commit('Crash', composeOf(1, { web: FAILS }));
    const { output } = await ana.deploy();
    expect(output.match(/.*out of memory.*/g), output).toEqual([expect.stringMatching(/shop_web.*limit of 64 MiB/)]);
    expect(output).toContain('Next: raise deploy.resources.limits.memory');
  });

  it('are at most 12 on a terminal, apart from the build and the changes, for seven services and three routes', async () => {
    function filesOf(code: number) {
      const app = { build: { context: '.', args: { CODE: `${code}` } } };
      const web = { ...app, healthcheck: { test: 'curl -f http://localhost' } };
      const services = { web, api: web, a: app, b: app, c: app, d: app, e: app };
      return { 'compose.yaml': JSON.stringify({ name: 'shop', services }) };
    }
    const { ana, sim, spec, reconcile } = await aTeam(filesOf(0));
    const routes = ['shop.test=web:80', 'www.shop.test=web:80', 'api.shop.test=api:80'];
    await ana.deploy({ routes, acmeEmail: 'ops@shop.test' });
    // A simulated cluster has no proxy, and so reports no routes.
    const served = routesOf(spec()).map(({ stack, host, service, port }) => ({
      stack,
      host,
      service,
      port,
      state: 'Configured',
      because: '',
    }));
    const { status } = sim;
    Object.assign(sim, { status: () => ({ ...status(), status: { ...status().status, routes: served } }) });
    await reconcile(5);
    await ana.commit('Change', filesOf(1));
    const { code, output } = await ana.deploy({ isTerminal: true, answers: ['y'], showProgress() {} });
    const counted = linesOf(output).filter((line) => !/^(Not built|Changes:| {2}restart )/.test(line));
    expect([code, output.match(/runs the new version/g)?.length], output).toEqual([0, 7]);
    expect(output).toContain('https://api.shop.test/');
    expect(counted.length, output).toBeLessThanOrEqual(12);
  });

  it('name the failed service after a rollback of the whole stack, and advise no wait that another stack would fail', async () => {
    function filesOf(code: number, keys = {}) {
      const worker = { build: { context: '.', args: { CODE: `${code}` } } };
      const web = { ...worker, env_file: '.env', deploy: { replicas: 2 }, healthcheck: { test: 'true' }, ...keys };
      return { 'compose.yaml': JSON.stringify({ name: 'shop', services: { web, worker } }), '.env': `LEVEL=${code}\n` };
    }
    const { ana, reconcile } = await aReleasedTeam(filesOf(0));
    await ana.deploy({ name: 'staging' });
    await reconcile(5);
    await ana.commit('Crash', filesOf(1, { deploy: { replicas: 2, ...FAILS.deploy } }));
    const { output } = await ana.deploy({ name: 'staging', isTerminal: true });
    expect(linesOf(output).slice(-3), output).toEqual([
      expect.stringMatching(/worker +runs the previous version/),
      expect.stringMatching(/web +runs the previous version .*because the new one failed/),
      'Next: correct web or the secrets that this run has stored, and run this command again',
    ]);
    await ana.commit('Correct it', filesOf(2));
    expect((await ana.deploy()).output).toMatch(/^Next: .*skep wait demo --stack=shop /m);
  });

  it('do not call a service down that is between its old task and its new one', () => {
    const live = { running: 0, declared: 1, update: 'updating' } as ServiceStatus;
    const worker = { name: 'shop_worker', key: 'worker', live, isDeclared: true, images: ['worker:2'] };
    expect([false, true].flatMap((hasFailed) => describeServiceResults([{ ...worker, hasFailed }]))).toEqual([
      expect.stringContaining('is being updated to worker:2'),
      expect.stringContaining('down, with worker:2'),
    ]);
  });

  it('say that a service is down, and name only the rollback that restores it', async () => {
    const filesOf = (web: object) => ({
      'compose.yaml': JSON.stringify({ services: { web: { volumes: ['/data'], ...web } } }),
      'compose.override.yaml': '{}',
    });
    const { deploy, put, reconcile, run, stack } = await aProjectWithController(filesOf({ image: 'web:1' }), '0.10');
    await deploy();
    await reconcile(5);
    await put('My.Shop', filesOf({ image: 'web:2', ...FAILS }));
    const { output } = await deploy('--timeout', '15m');
    const result = output.slice(output.indexOf('Stack myshop is not deployed'));
    const command = SKEP.rollback('demo', 'myshop');
    expect(linesOf(result).at(-2)).toMatch(/^ {2}web {2}down, with .*web:2/);
    expect(result.match(/skep \w+ demo.*/g)).toEqual([command]);
    expect(await run(...command.split(' ').slice(1), '--yes-i-know', 'demo')).toMatchObject({ code: 0 });
    expect(stack()?.running).toBe(1);
  });
});

describe('the plan after a rollback', () => {
  it.each([
    ['does not warn of secrets if only the image was undone', 'a', false],
    ['warns of secrets if a setting was undone too', 'b', true],
  ])('%s', async (_, LEVEL, warns) => {
    const filesOf = (tag: string, environment: object) => ({
      'compose.yaml': JSON.stringify({ services: { web: { image: `web:${tag}`, environment } } }),
      'compose.override.yaml': '{}',
    });
    const { deploy, put, reconcile, stack } = await aProjectWithController(filesOf('1', { TOKEN: 'a', LEVEL: 'a' }));
    await deploy();
    await put('My.Shop', filesOf('fails', { TOKEN: 'a', LEVEL }));
    await deploy();
    await reconcile(5);
    expect(stack()?.rollback?.isComplete).toBe(true);
    await put('My.Shop', filesOf('3', { TOKEN: 'a', LEVEL }));
    const { output } = await deploy();
    expect(output).toContain('the previous version restarts');
    expect(output.includes('the release that was undone'), output).toBe(warns);
  });
});

describe('a first plan', () => {
  it('ends with the secrets and the warning that nothing reaches the stack, and has nothing about other nodes', async () => {
    const { ana } = await aTeam({ 'compose.yaml': composeWith(0, '  db: {image: db, volumes: [/data]}\n') });
    const { output } = await ana.deploy({ answers: ['n'] });
    expect(output).toMatch(
      /Storage:.*Secrets to send.*Nothing can reach shop[^\n]*--route[^\n]*\n+Deploy shop to demo/s,
    );
    expect(output).toContain('read: compose.yaml, .env');
    expect(output).not.toMatch(/between the nodes|if one has room|stacks\/shop/);

    const route = { routes: ['shop.test=web:80'], acmeEmail: 'ops@shop.test' };
    const routed = await ana.deploy({ answers: ['n'], ...route });
    ana.write({ 'compose.yaml': composeWith(0, '    ports: ["80:80"]\n') });
    for (const plan of [routed, await ana.deploy({ answers: ['n'] })])
      expect(plan.output.match(/Nothing can reach|Deploy shop to demo/g)).toEqual(['Deploy shop to demo']);
  });
});
