import { describe, expect, it } from 'vitest';
import { describeRenewal } from '../../../src/cli/deploy/describe-routes.ts';
import { aSpec } from '../../support/planner/builders.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';

const https = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1:1/dir' } };
const RESTART = 'The proxy skep-edge restarts';
const WARNING = 'the controller runs on this computer';

async function aRoutedProject() {
  const project = await aProject({}, specOf('prod', `provider: local\n  https: ${JSON.stringify(https)}`));
  /** Returns the exit code, and what this run printed. */
  async function run(...flags: string[]) {
    const before = [project.harness.stdout.text().length, project.harness.stderr.text().length];
    const code = await project.deploy(...flags, '--yes');
    return {
      code,
      output: project.harness.stdout.text().slice(before[0]) + project.harness.stderr.text().slice(before[1]),
    };
  }
  const first = await run('--route', 'shpo.test=web:80');
  expect(first.code, first.output).toBe(WRITTEN);
  const hosts = () => project.spec().stacks[0].routes.map(({ host }: { host: string }) => host);
  return { run, first, hosts, put: project.put };
}

describe('the routes of skep deploy', () => {
  it('warn about a controller on this computer, and announce only a restart that will happen', async () => {
    const { run, first } = await aRoutedProject();
    const runs = [
      first,
      await run(),
      await run('--route', 'shpo.test=web:80'),
      await run('--route', 'www.test=web:80'),
    ];
    expect(runs.map(({ output }) => [output.includes(WARNING), output.includes(RESTART)])).toEqual([
      [true, false],
      [false, false],
      [true, false],
      [true, false],
    ]);
    expect(runs.map(({ output }) => output.includes('skep-edge reloads'))).toEqual([false, false, false, true]);
  });

  it('announce a restart if a routed service leaves its network', async () => {
    const { run, put } = await aRoutedProject();
    await put('My.Shop', { 'compose.override.yaml': 'services: {web: {networks: [front]}}\nnetworks: {front: {}}' });
    expect((await run()).output).toContain(RESTART);
  });

  it("announce a restart for a new route whose service reaches the proxy's network only with this release", async () => {
    const { run, put } = await aRoutedProject();
    const apiOn = (networks: string) =>
      put('My.Shop', {
        'compose.override.yaml': `services: {web: {networks: [default, back]}, api: {image: api, networks: [${networks}]}}\nnetworks: {back: {internal: true}}`,
      });
    await apiOn('back');
    await run();
    await apiOn('default, back');
    expect((await run('--route', 'api.test=api:3000')).output).toContain('must join or leave a network for myshop_api');
  });

  it("are refused beside a mount of the proxy's volume", async () => {
    const { run, put } = await aRoutedProject();
    const override = 'services: {spy: {image: spy, volumes: ["edge:/edge:ro"]}}\nvolumes: {edge: {name: skep-edge}}';
    await put('My.Shop', { 'compose.override.yaml': override });
    expect(await run()).toEqual({ code: 2, output: expect.stringContaining('mounts the volume skep-edge') });
  });

  it('warn once that a published port closes', async () => {
    const { run, put } = await aRoutedProject();
    await put('My.Shop', { 'compose.override.yaml': 'services: {api: {image: api, ports: ["8081:3000"]}}' });
    const runs = [await run(), await run('--route', 'api.test=api:3000'), await run()];
    expect(runs.map(({ output }) => output.includes('port 8081 of api closes'))).toEqual([false, true, false]);
  });

  it('can be corrected, and removed to the last one', async () => {
    const { run, hosts } = await aRoutedProject();
    const { output } = await run('--remove-route', 'shpo.test', '--route', 'shop.test=web:80');
    expect([hosts(), output]).toEqual([['shop.test'], expect.stringContaining('- route shpo.test')]);
    expect([(await run('--remove-route', 'shop.test')).code, hosts()]).toEqual([WRITTEN, []]);
  });

  it('are listed if the one to remove does not exist', async () => {
    const { run, hosts } = await aRoutedProject();
    expect([await run('--remove-route', 'shop.test'), hosts()]).toEqual([
      { code: 2, output: expect.stringContaining('(routes: shpo.test)') },
      ['shpo.test'],
    ]);
  });

  it('give the dates between which the controller must run, from the first ordered certificate to expire', () => {
    const ends = { 'own.test': '2026-02-01', 'late.test': '2026-05-01', 'shop.test': '2026-04-01' };
    const routes = Object.keys(ends).map((host) => ({
      host,
      service: 'web',
      port: 80,
      ...(host === 'own.test' && { certificate: 'own.pem' }),
    }));
    const spec = aSpec({
      spec: { provider: 'local', https, stacks: [{ name: 'shop', compose: ['shop.yaml'], routes }] },
    });
    const httpChecks = Object.entries(ends).map(([host, end]) => ({
      ...({ stack: 'shop', url: `https://${host}/`, state: 'Passing', because: '', since: '' } as const),
      certificateValidFrom: '2026-01-01T00:00:00Z',
      certificateExpiresAt: `${end}T00:00:00Z`,
    }));
    expect(describeRenewal({ spec }, { httpChecks })).toEqual([
      expect.stringMatching(/2026-03-02.* and 2026-04-01.*shop\.test/),
    ]);
    // Until a sixth of the lifetime remains, a controller that runs outside a window does not restart the proxy.
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 2 * * 0', duration: '1h' }] };
    expect(describeRenewal({ spec: { ...spec, spec: { ...spec.spec, maintenance } } }, { httpChecks })).toEqual([
      expect.stringMatching(/2026-03-17.* and 2026-04-01.*shop\.test/),
    ]);
  });
});
