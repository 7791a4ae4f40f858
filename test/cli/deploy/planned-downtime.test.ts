import { describe, expect, it } from 'vitest';
import { SITE_STATUS_LABEL } from '../../../src/simulation/stacks/site.ts';
import { withSites } from '../../controller/sites/routed-shop.ts';
import { specOf } from '../support/compose-project.ts';
import { aTeam, composeWith } from '../support/team.ts';

const HTTPS = '  https: {acme: {email: ops@shop.test}}\n';
const compose = (web = '') =>
  `${composeWith(1, web)}  nginx:\n    image: nginx:1\n    depends_on: [web]\n  admin:\n    image: admin:1\n`;

async function aShop(writer = '0.13') {
  const team = await aTeam({ 'compose.yaml': compose(), 'clusters/demo.yaml': specOf('demo') + HTTPS });
  team.sim.ports.writer = writer;
  withSites(team.sim);
  const routes = ['web', 'nginx', 'admin'].map((service) => `${service}.test=${service}:80`);
  const first = await team.ana.deploy({ routes });
  expect(first.code, first.output).toBe(0);
  return (web: string) => {
    team.ana.write({ 'compose.yaml': compose(web) });
    return team.ana.deploy({ buildMode: 'none' });
  };
}

describe('skep deploy', () => {
  it('names the sites that a stop takes down, exits with 0, and promises no return when they start again', async () => {
    const release = await aShop();
    const stop = await release('    deploy: {replicas: 0}\n');
    expect(stop.code, stop.output).toBe(0);
    for (const line of [
      'https://web.test/ goes down, because web stops',
      'https://nginx.test/ may go down, because nginx depends on web',
      'https://admin.test/ goes down if it needs web',
      'Neither the statuses 502 to 504 nor a missing response fail this release',
      'https://web.test/ is down',
    ])
      expect(stop.output).toContain(line);
    const start = await release('');
    expect(start).toMatchObject({ code: 0, output: expect.stringMatching(/web: .*a failed release stays down/) });
    expect(start.output).not.toContain('Stops:');
  });

  it('warns that an older controller may undo a stop', async () => {
    const release = await aShop('0.12');
    expect((await release('    deploy: {replicas: 0}\n')).output).toMatch(/skep 0\.12, .*may start web again/);
  });

  it('warns that a stop without a build installs a withdrawn image, which a build avoids', async () => {
    const project = (code: number, replicas = 1) => ({
      'compose.yaml': `${composeWith(code)}    depends_on: [migrate]
    deploy: {replicas: ${replicas}, labels: {skep.backward-compatible: "true"}}
  migrate: {image: "migrate:${code}", deploy: {mode: replicated-job, restart_policy: {condition: none}}}\n`,
    });
    const { ana, sim, reconcile } = await aTeam({ ...project(1), 'clusters/demo.yaml': specOf('demo') + HTTPS });
    sim.ports.writer = '0.13';
    const site = withSites(sim);
    await ana.deploy({ routes: ['web.test=web:80'] });
    await reconcile(10);
    const web = () => sim.worlds.read(sim.cluster)?.swarms[0]?.services.find(({ name }) => name === 'shop_web');
    const [healthyImage, { beforePass }] = [web()?.image, sim.hooks];
    sim.hooks.beforePass = (...args) => {
      site.status = web()?.image === healthyImage ? undefined : 500;
      return beforePass?.(...args);
    };
    await ana.commit('Break the site', project(2));
    expect((await ana.deploy()).output).toContain('skep withdrew the new version of shop_web');

    await ana.commit('Revert, and stop the site', project(1, 0));
    const declined = await ana.deploy({ buildMode: 'none', answers: ['n'] });
    expect(declined.output).toMatch(/Warning: web gets the image that skep withdrew.*without --no-build/);
    expect(await ana.deploy()).toMatchObject({ code: 0, output: expect.not.stringContaining('that skep withdrew') });
    await ana.commit('Start the site', project(1));
    expect([(await ana.deploy({ buildMode: 'none' })).code, web()?.image]).toEqual([0, healthyImage]);
  });

  it('exits with 1 for a maintenance page, and says that the release runs', async () => {
    const release = await aShop();
    const page = `    environment: {MAINTENANCE: "1"}\n    deploy: {labels: {${SITE_STATUS_LABEL}: "503"}}\n`;
    expect(await release(page)).toMatchObject({
      code: 1,
      output: expect.stringMatching(/Stack shop runs this release, .*status 503, which may be a maintenance page/),
    });
    expect(await release('')).toMatchObject({ code: 0 });
  });
});
