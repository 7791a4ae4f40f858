import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createPluginTest } from '../../src/providers/cloud/plugin-test/plugin-test.ts';
import { createCliHarness } from '../cli/support/cli-context.ts';
import { type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';

describe('skep provider test', () => {
  let cloud: StandIn;
  const left = () => [cloud.servers, cloud.networks, cloud.firewalls].flat().map(({ name }) => name);

  beforeEach(async () => {
    cloud = await startHetzner();
    return () => cloud.close();
  });

  async function aHarness(answer: string | null, variables = {}) {
    const env = { PATH: process.env.PATH, HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: cloud.endpoint, ...variables };
    const harness = await createCliHarness({
      env,
      clock: systemClock,
      ask: async () => answer,
      pluginTest: async (request) => createPluginTest(request, { cwd: harness.dir, env, clock: systemClock }),
    });
    await writeFile(join(harness.dir, 'small.yaml'), 'type: cx23\nimage: debian-13\n');
    return harness;
  }
  const HETZNER = ['provider', 'test', 'hetzner', '--settings', 'small.yaml', '--zone', 'fsn1', '--no-login'];

  it('passes the hetzner plugin, and leaves no resources behind', async () => {
    const harness = await aHarness('yes');
    const code = await harness.run(...HETZNER);
    expect(harness.stdout.text()).toContain('The plugin passed all checks.');
    expect(harness.stdout.text()).not.toMatch(/[✗!]/);
    expect(harness.stdout.text()).not.toContain(TOKEN);
    expect([code, left()]).toEqual([0, []]);
  });

  it('removes the resources that it created after Ctrl-C', async () => {
    const harness = await aHarness('yes');
    cloud.fault = (asked) => {
      // The machine is made, and nobody hears of it.
      if (asked === 'POST /servers' && cloud.servers.length === 0) harness.stop.abort();
      return null;
    };
    expect(await harness.run(...HETZNER)).toBe(1);
    expect(cloud.asked).toContain('POST /servers');
    expect(left()).toEqual([]);
  });

  it('creates nothing without confirmation', async () => {
    const harness = await aHarness(null);
    expect(await harness.run(...HETZNER)).toBe(1);
    expect(harness.stderr.text()).toContain('--yes-i-know hetzner');
    expect(harness.stdout.text()).toContain('total cost: 0.09 EUR if each is billed for one hour');
    expect(cloud.asked.filter((asked) => !asked.startsWith('GET'))).toEqual([]);
  });
});
