import { describe, expect, it } from 'vitest';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aController, put } from '../support/status-builder.ts';

const https = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1:1/dir' } };
const HASH = 'admin:hash-of-a-password';
const middleware = (type: string) => ({ [`traefik.http.middlewares.gate.${type}`]: HASH });
const uses = (names: string) => ({ 'traefik.http.routers.tool.middlewares': names });

async function aProjectWithTool() {
  const project = await aProject({}, specOf('prod', `provider: local\n  https: ${JSON.stringify(https)}`));
  /** Deploys with this service `tool`, and returns the exit code and what this run printed. */
  async function deploy(tool: object, ...flags: string[]) {
    const { stdout, stderr } = project.harness;
    const override = JSON.stringify({ services: { tool: { image: 'tool', ...tool } } });
    await project.put('My.Shop', { 'compose.override.yaml': override });
    const before = [stdout.text().length, stderr.text().length];
    const code = await project.deploy(...flags, '--yes');
    return { code, output: stdout.text().slice(before[0]) + stderr.text().slice(before[1]) };
  }
  return { ...project, deploy };
}
const ROUTE = ['--route', 'tool.test=tool:8025', '--route', 'shop.test=web:80'];
const routeTo = (port: number) => ROUTE.with(1, `tool.test=tool:${port}`);

describe('a new route', () => {
  it.each<[string, object, number]>([
    [
      'traefik.http.middlewares.gate.basicauth',
      { labels: { ...uses('gate'), ...middleware('basicauth.users') } },
      8025,
    ],
    ['gate.digestauth', { deploy: { labels: middleware('digestauth.users') } }, 8025],
    ['gate.forwardAuth', { labels: middleware('forwardAuth.address') }, 8025],
    ['gate.ipallowlist', { labels: middleware('ipallowlist.sourcerange') }, 8025],
    ['gate.ipwhitelist', { labels: middleware('ipwhitelist.sourcerange') }, 8025],
    ['Pass --route tool.test=tool:8025', { ports: ['8888:8025'] }, 8888],
    ['Pass --route tool.test=tool:8025', { ports: ['127.0.0.1:8887-8889:8024-8026'] }, 8888],
    ['skep forward prod myshop_tool 5432', { image: 'postgres:17' }, 5432],
    ['skep forward prod myshop_tool 5432', { image: 'postgres:17', ports: ['5433:5432'] }, 5433],
    ['of the database', { image: 'mysql:8.4' }, 3306],
    ['of the database', { image: 'mirror.test/library/mariadb' }, 3306],
    ['of the database', { image: 'redis:7' }, 6379],
    ['of the database', { image: 'mongo:8' }, 27_017],
  ])('is refused with "%s" for %j', async (message, tool, port) => {
    const { deploy, isUntouched } = await aProjectWithTool();
    const { code, output } = await deploy(tool, ...routeTo(port));
    expect([code, output, isUntouched()]).toEqual([2, expect.stringContaining(message), true]);
    expect(output).not.toContain(HASH);
  });

  it.each<[string, object, number]>([
    ['a middleware that restricts nothing', { labels: { ...uses('gate@docker'), ...middleware('compress') } }, 8025],
    ['a Traefik that applies its own labels', { image: 'traefik:3', labels: middleware('basicauth.users') }, 8000],
    ['the advised target', { ports: ['8888:8025'] }, 8025],
    ['a published port that is in expose', { ports: ['8888:8025'], expose: ['8880-8890'] }, 8888],
    ['a published port that is also a target', { ports: ['8888:8025', '9999:8888'] }, 8888],
    ["a database image's web console", { image: 'redis/redis-stack' }, 8001],
  ])('is accepted without a warning for %s', async (_, tool, port) => {
    const { code, output } = await (await aProjectWithTool()).deploy(tool, ...routeTo(port));
    expect([code, output]).toEqual([WRITTEN, expect.not.stringContaining('The route tool.test')]);
  });

  it('warns once about a middleware that is defined elsewhere', async () => {
    const { deploy } = await aProjectWithTool();
    const tool = { labels: uses('auth@file') };
    expect([await deploy(tool, ...ROUTE), await deploy(tool, ...ROUTE)]).toEqual([
      { code: WRITTEN, output: expect.stringContaining('does not apply the Traefik middleware auth@file') },
      { code: WRITTEN, output: expect.not.stringContaining('auth@file') },
    ]);
  });

  it.each(['shop.test/api=tool:8025', 'www.shop.test=shop.test'])(
    '%s is refused while skep 0.12 leads',
    async (flag) => {
      const { deploy, harness } = await aProjectWithTool();
      await put(harness.dir, 'status/_controller.json', aController({ version: '0.12.0', role: 'stopped' }));
      expect(await deploy({}, ...ROUTE, '--route', flag)).toEqual({
        code: 2,
        output: expect.stringContaining('needs skep 0.13'),
      });
    },
  );
});

describe('an existing route', () => {
  const guarded = { labels: middleware('basicauth.users') };

  it('only gets a warning, also if --route repeats it, but not with another path or port', async () => {
    const { deploy } = await aProjectWithTool();
    await deploy({}, ...ROUTE);
    const warned = { code: WRITTEN, output: expect.stringContaining('Warning: The route tool.test opens tool') };
    expect([await deploy(guarded), await deploy(guarded, ...ROUTE)]).toEqual([warned, warned]);
    expect([
      await deploy(guarded, ...routeTo(8026)),
      await deploy(guarded, '--route', 'tool.test/a=tool:8025'),
    ]).toMatchObject([{ code: 2 }, { code: 2 }]);
  });

  it.each([
    ['--remove-route', 'tool.test'],
    ['--route', 'tool.test=web:80'],
  ])('warns once that %s %s opens its port again', async (...flags) => {
    const { deploy } = await aProjectWithTool();
    const tool = { ports: ['8888:8025'] };
    const runs = [await deploy(tool, ...ROUTE), await deploy(tool, ...flags), await deploy(tool)];
    expect(runs.map(({ output }) => output.includes('port 8888 of tool opens now'))).toEqual([false, true, false]);
  });
});

it('the plan shows what a path and a redirect do', async () => {
  const { deploy } = await aProjectWithTool();
  const flags = ['--route', 'shop.test/api=tool:3000', '--route', 'www.shop.test=shop.test'];
  const { output } = await deploy({}, ...ROUTE, ...flags);
  expect(output).toContain('shop.test/api/users → myshop_tool:3000/api/users');
  expect(output).toContain('+ route www.shop.test: redirect to https://shop.test/');
});

it("the plan announces the proxy's restart if a routed service's network gets another name", async () => {
  const { deploy, put: write } = await aProjectWithTool();
  await deploy({}, ...ROUTE);
  async function announcesRestart(network: object) {
    await write('My.Shop', { 'compose.skep.yaml': JSON.stringify({ networks: { default: network } }) });
    const { code, output } = await deploy({});
    return [code, output.includes('The proxy skep-edge restarts')];
  }
  expect([
    await announcesRestart({ name: 'myshop_default' }),
    await announcesRestart({ name: 'shared', external: true }),
  ]).toEqual([
    [WRITTEN, false],
    [WRITTEN, true],
  ]);
});
