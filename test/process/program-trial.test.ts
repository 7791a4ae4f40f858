import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createTrial } from '../../src/providers/cloud/plugin-test/plugin-test.ts';
import { createCliBench } from '../cli/support/cli-context.ts';
import { type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';

describe('skep provider test', () => {
  let cloud: StandIn;
  const left = () => [cloud.servers, cloud.networks, cloud.firewalls].flat().map(({ name }) => name);

  beforeEach(async () => {
    cloud = await startHetzner();
    return () => cloud.close();
  });

  async function aBench(answer: string | null, variables = {}) {
    const env = { PATH: process.env.PATH, HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: cloud.endpoint, ...variables };
    const bench = await createCliBench({
      env,
      clock: systemClock,
      ask: async () => answer,
      pluginTest: async (request) => createTrial(request, { cwd: bench.dir, env, clock: systemClock }),
    });
    await writeFile(join(bench.dir, 'small.yaml'), 'type: cx23\nimage: debian-13\n');
    return bench;
  }
  const HETZNER = ['provider', 'test', 'hetzner', '--settings', 'small.yaml', '--zone', 'fsn1', '--no-login'];

  it('passes the hetzner plugin, and leaves no resources behind', async () => {
    const bench = await aBench('yes');
    const code = await bench.run(...HETZNER);
    expect(bench.stdout.text()).toContain('The plugin passed all checks.');
    expect(bench.stdout.text()).not.toMatch(/[✗!]/);
    expect(bench.stdout.text()).not.toContain(TOKEN);
    expect([code, left()]).toEqual([0, []]);
  });

  it('removes the resources that it created after Ctrl-C', async () => {
    const bench = await aBench('yes');
    cloud.fault = (asked) => {
      // The machine is made, and nobody hears of it.
      if (asked === 'POST /servers' && cloud.servers.length === 0) bench.stop.abort();
      return null;
    };
    expect(await bench.run(...HETZNER)).toBe(1);
    expect(cloud.asked).toContain('POST /servers');
    expect(left()).toEqual([]);
  });

  it('creates nothing without confirmation', async () => {
    const bench = await aBench(null);
    expect(await bench.run(...HETZNER)).toBe(1);
    expect(bench.stderr.text()).toContain('--yes-i-know hetzner');
    expect(bench.stdout.text()).toContain('total cost: 0.09 EUR if each is billed for one hour');
    expect(cloud.asked.filter((asked) => !asked.startsWith('GET'))).toEqual([]);
  });
});
