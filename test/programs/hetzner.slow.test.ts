import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import type { PluginRequest } from '../../src/providers/cloud/program/protocol.ts';
import { runProgram } from '../../src/providers/cloud/program/run-program.ts';
import { type Fault, type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';
import { removeFolder } from '../support/remove-folder.ts';

const PROGRAM = {
  command: process.execPath,
  args: [fileURLToPath(new URL('../../programs/hetzner.js', import.meta.url))],
};
const LIST: PluginRequest = { do: 'list' };
const END: PluginRequest = { do: 'end', cluster: 'prod' };

const create = (name = 'prod-web-x1f9', pool = 'web', zone: string | null = 'nbg1'): PluginRequest => ({
  do: 'create',
  machine: {
    name,
    zone,
    userData: '#cloud-config',
    tags: { 'skep-owner': 'me', 'skep-cluster': 'prod', 'skep-pool': pool },
  },
});
const on = (act: 'delete' | 'start', id: number | string): PluginRequest => ({
  do: act,
  machine: { id: String(id), name: '' },
});

describe('the hetzner plugin', () => {
  let cloud: StandIn;
  const never = new AbortController().signal;

  beforeEach(async () => {
    cloud = await startHetzner();
    return () => cloud.close();
  });

  interface Asking {
    readonly owner?: string;
    readonly settings?: Readonly<Record<string, unknown>>;
    readonly env?: Readonly<Record<string, string>>;
    readonly signal?: AbortSignal;
  }
  function ask(
    request: PluginRequest,
    { owner = 'me', settings, env = { HCLOUD_TOKEN: TOKEN }, signal = never }: Asking = {},
  ) {
    const asker = { owner, settings: settings ?? { type: 'cx33', image: 'debian-13' } };
    const options = { env: { ...env, HCLOUD_ENDPOINT: cloud.endpoint }, clock: systemClock };
    return runProgram(PROGRAM, asker, request, options, signal);
  }
  const machines = async () => {
    const answer = await ask(LIST);
    if (!('listing' in answer)) throw new Error(JSON.stringify(answer));
    return answer.listing.machines;
  };
  /** What the project has: servers, networks, firewalls, groups. */
  const count = () =>
    [cloud.servers, cloud.networks, cloud.firewalls, cloud.placement_groups].map(({ length }) => length);

  it("creates a server in its cluster's network, behind a firewall that allows only SSH", async () => {
    const answer = await ask(create());
    const [server] = cloud.servers;
    expect(answer).toEqual({ done: { id: String(server?.id) } });
    expect(await machines()).toEqual([
      {
        ...{ id: String(server?.id), name: 'prod-web-x1f9', state: 'running', zone: 'nbg1', size: 'cx33', ends: null },
        ...{ address: expect.stringMatching(/^203/), private: expect.stringMatching(/^172\.16/) },
        ...{ createdAt: expect.any(String), tags: { 'skep-owner': 'me', 'skep-cluster': 'prod', 'skep-pool': 'web' } },
      },
    ]);
    expect(cloud.firewalls[0]?.rules).toMatchObject([{ protocol: 'tcp', port: '22' }, { protocol: 'icmp' }]);
    expect(server?.user_data).toBe('#cloud-config');
    expect(count()).toEqual([1, 1, 1, 0]);
  });

  it('reports the server types per location, with prices that include an IP address and taxes', async () => {
    const answer = await ask({ do: 'about' });
    if (!('about' in answer)) throw new Error(JSON.stringify(answer));
    const { sizeIn, sizes, zones, zone, networks, imageIn, images } = answer.about;
    expect([zone, imageIn, images]).toEqual(['fsn1', 'image', ['debian-12', 'debian-13', 'docker-ce', '4711']]);
    expect([sizeIn, zones, networks]).toEqual([
      'type',
      ['fsn1', 'nbg1', 'hel1', 'ash'],
      [['fsn1', 'nbg1', 'hel1'], ['ash']],
    ]);
    // cx32 cannot be ordered any more.
    expect([...new Set(sizes.map(({ name }) => name))].sort()).toEqual(['cpx21', 'cx23', 'cx33']);
    const [one] = sizes.filter(({ name, zone }) => name === 'cx33' && zone === 'hel1');
    expect(one).toMatchObject({ cpus: 4, memoryGiB: 8, currency: 'EUR', available: true });
    expect(one?.perHour).toBeCloseTo((0.01 + 0.001) * 1.19, 3);
    expect(one?.perMonth).toBeCloseTo((6 + 0.5) * 1.19, 3);
  });

  it('creates one network for concurrently created machines, and spreads managers across hosts', async () => {
    const names = ['a', 'b', 'c'].map((zone) => `prod-managers-${zone}`);
    const answers = await Promise.all(names.map((name) => ask(create(name, 'managers'))));
    expect(answers).toEqual(answers.map(() => ({ done: { id: expect.any(String) } })));
    expect(count()).toEqual([3, 1, 1, 1]);
    expect(new Set(cloud.servers.map(({ private_net }) => JSON.stringify(private_net).slice(0, 16))).size).toBe(1);
  });

  it('creates no duplicates for concurrent or repeated requests', async () => {
    const answers = await Promise.all([ask(create()), ask(create())]);
    expect(new Set([...answers, await ask(create())].map((each) => JSON.stringify(each))).size).toBe(1);
    expect(count()).toEqual([1, 1, 1, 0]);
  });

  it.each(['lost', 'killed'] as const)(
    'creates one machine if it is %s after any of its requests and then retried',
    async (how) => {
      const all = [cloud.servers, cloud.networks, cloud.firewalls, cloud.placement_groups];
      let isOver = false;
      for (let moment = 1; !isOver; moment++) {
        for (const resources of all) resources.length = 0;
        cloud.asked.length = 0;
        const killer = new AbortController();
        cloud.fault = () => {
          if (cloud.asked.length !== moment) return null;
          if (how === 'killed') killer.abort();
          return 'lost';
        };
        isOver = 'done' in (await ask(create('one', 'managers'), { signal: killer.signal }));
        cloud.fault = () => null;
        expect(isOver).toBe(moment > 9); // every request was the last one once
        if (!isOver)
          expect(await ask(create('one', 'managers'))).toEqual({ done: { id: String(cloud.servers[0]?.id) } });
        expect(count()).toEqual([1, 1, 1, 1]);
      }
    },
    120_000,
  );

  it('lists the servers of every owner from all pages, even while one is being deleted', async () => {
    await ask(create());
    const [first] = cloud.servers;
    for (let id = 1; id <= 110; id++)
      cloud.servers.push({ ...first, id, name: `n${id}`, labels: { 'skep-owner': `o${id % 3}` } } as never);
    cloud.servers.push({ ...first, id: 999, name: 'theirs', labels: {} } as never);
    cloud.fault = () => {
      if (cloud.asked.filter((asked) => asked === 'GET /servers').length === 3) cloud.servers.splice(109, 1);
      return null;
    };
    const tagged = cloud.servers.filter(({ labels }) => 'skep-owner' in labels);
    const listed = await machines();
    expect(listed.map(({ id }) => Number(id)).sort()).toEqual(
      tagged
        .filter(({ id }) => id !== 109)
        .map(({ id }) => id)
        .sort(),
    );
  });

  it.each<[string, Fault, object]>([
    ['no capacity', [412, 'resource_unavailable'], { kind: 'full' }],
    ['no free host', [422, 'placement_error'], { kind: 'full' }],
    ['too many requests', [429, 'rate_limit_exceeded'], { kind: 'busy', retryAfterMs: 60_000 }],
    ['a concurrent action', [423, 'locked'], { kind: 'busy' }],
    ['a conflict', [409, 'conflict'], { kind: 'busy' }],
    ['an internal API error', [500, 'server_error'], { kind: 'busy' }],
    ['a project limit', [403, 'resource_limit_exceeded'], { kind: 'refused' }],
    ['a read-only token', [401, 'token_readonly'], { kind: 'denied' }],
  ])('returns the right error kind for %s', async (_, fault, error) => {
    cloud.fault = (asked) => (asked === 'POST /servers' ? fault : null);
    expect(await ask(create())).toMatchObject({ error });
    expect(cloud.servers).toEqual([]);
  });

  it.each([
    [{ image: 'debian-13' }, 'machine.type is missing'],
    [{ type: 'cx33', image: 'debian-13', disk: 3 }, 'machine.disk is unknown'],
    [{ type: 'cx99', image: 'debian-13' }, 'cx99 not found'],
  ])('rejects the settings %j and reports what is wrong', async (settings, message) => {
    const error = { kind: 'refused', message: expect.stringContaining(message) };
    expect(await ask(create(), { settings })).toMatchObject({ error });
  });

  it('reports no capacity where a type is not offered, so that skep tries the next zone', async () => {
    const message = 'cpx21 in nbg1: unsupported location for server type (invalid_input)';
    const settings = { type: 'cpx21', image: 'debian-13' };
    expect(await ask(create(), { settings })).toMatchObject({ error: { kind: 'full', message } });
  });

  it.each([4711, '4711'])('accepts the ID of a custom image: %j', async (image) => {
    expect(await ask(create(), { settings: { type: 'cx33', image } })).toHaveProperty('done');
  });

  it('rejects a location that does not exist', async () => {
    expect(await ask(create('x', 'web', 'moon'))).toMatchObject({ error: { message: 'location moon does not exist' } });
  });

  it("deletes only its owner's servers, and succeeds if the server is already deleted", async () => {
    await ask(create());
    const id = String(cloud.servers[0]?.id);
    expect(await ask(on('delete', id), { owner: 'you' })).toMatchObject({ error: { kind: 'refused' } });
    expect(cloud.servers).toHaveLength(1);
    expect(await ask(on('delete', id))).toEqual({ done: { id: null } });
    expect(cloud.servers).toEqual([]);
    expect(await ask(on('delete', id))).toEqual({ done: { id: null } });
  });

  it('does not adopt resources that belong to others', async () => {
    cloud.networks.push({ id: 7, name: 'skep-prod', labels: {} });
    expect(await ask(create())).toMatchObject({
      error: { kind: 'refused', message: expect.stringContaining('skep-prod') },
    });
    expect(await ask(END)).toEqual({ done: { id: null } });
    expect(cloud.networks).toHaveLength(1);
  });

  it('powers a server on', async () => {
    await ask(create());
    const server = cloud.servers[0] as StandIn['servers'][number];
    server.status = 'off';
    expect(await machines()).toMatchObject([{ state: 'stopped' }]);
    expect(await ask(on('start', server.id))).toEqual({ done: { id: null } });
    expect(await machines()).toMatchObject([{ state: 'running' }]);
  });

  it('removes the network, firewall and placement groups at the end, but not while they are in use', async () => {
    await ask(create('prod-managers-a', 'managers'));
    expect(await ask(END)).toMatchObject({ error: { kind: 'busy' } });
    await ask(on('delete', cloud.servers[0]?.id ?? 0));
    expect(await ask(END, { owner: 'you' })).toEqual({ done: { id: null } });
    expect(count()).toEqual([0, 1, 1, 1]);
    Object.assign(cloud.networks[0] ?? {}, { load_balancers: [5] });
    expect(await ask(END)).toMatchObject({ error: { kind: 'busy', message: expect.stringContaining('skep-prod') } });
    Object.assign(cloud.networks[0] ?? {}, { load_balancers: [] });
    expect(await ask(END)).toEqual({ done: { id: null } });
    expect(count()).toEqual([0, 0, 0, 0]);
  });

  it('can read its token from a file, and never discloses it', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-token-'));
    onTestFinished(() => removeFolder(folder));
    const file = join(folder, 'token');
    writeFileSync(file, `${TOKEN}\n`);
    expect(await ask(LIST, { env: { HCLOUD_TOKEN_FILE: file } })).toHaveProperty('listing');
    for (const wrong of [`${TOKEN}x`, `${TOKEN}\n${TOKEN}`, '']) {
      writeFileSync(file, wrong);
      const answer = await ask(LIST, { env: { HCLOUD_TOKEN_FILE: file } });
      expect(answer).toMatchObject({ error: { kind: 'denied' } });
      expect(JSON.stringify(answer)).not.toContain(TOKEN);
    }
  });
});
