import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { pullImages } from '../../../src/controller/stacks/pull-images.ts';
import type { RegistryLogins } from '../../../src/controller/stacks/registry/registry-logins.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';

const IMAGE = 'registry.test/web:2';
const LOGINS = { 'registry.test': { auth: Buffer.from('ci:pass:word').toString('base64') } };

interface Node {
  readonly hasImage?: boolean;
  readonly architecture?: string;
  readonly isDown?: boolean;
  readonly stalls?: boolean;
  readonly onReach?: () => void;
}

/** Checks the image on one node, whose registry needs a login. */
async function check(
  { hasImage = false, architecture = 'amd64', isDown, stalls, onReach }: Node,
  logins: RegistryLogins,
  services = ['shop_web'],
  current?: string,
) {
  let isPresent = hasImage;
  const engine = createServer(({ url = '', headers }, response) => {
    const json = (status: number, body: object) =>
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
    const image = { Architecture: architecture, Config: { Env: ['PG_MAJOR=18', 'TOKEN=secret'] } };
    if (url.endsWith('/_ping')) return void response.end('OK');
    if (url.endsWith('/json')) return void (isPresent ? json(200, image) : json(404, { message: 'No such image' }));
    const login = JSON.parse(Buffer.from(String(headers['x-registry-auth'] ?? 'e30'), 'base64url').toString());
    if (login.username !== 'ci' || login.password !== 'pass:word') return void json(500, { message: 'unauthorized' });
    response.write('{"status":"Downloading"}\n');
    isPresent ||= !stalls;
    if (!stalls) response.end();
  });
  await new Promise<void>((resolve) => engine.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void engine.close().closeAllConnections());
  const reach = async () => {
    onReach?.();
    return isDown
      ? fail({ kind: 'unreachable', what: 'w1', detail: 'no route' } as const)
      : ok(connect((engine.address() as AddressInfo).port, '127.0.0.1'));
  };
  const nodes = [{ machine: 'w1' as MachineId, hostname: 'w1', arch: 'amd64' }];
  const options = { cluster: 'demo' as ClusterName, provider: { reach }, logins, limitMs: stalls ? 200 : 60_000 };
  const pulls = services.map((service) => ({ service, image: IMAGE, nodes, ...(current && { current }) }));
  return pullImages(pulls, options, new AbortController().signal);
}

it('a node pulls with the given login, and reports only the version variables of the image', async () => {
  expect(await check({}, LOGINS)).toEqual({
    successes: [{ service: 'shop_web', hostname: 'w1' }],
    failures: [],
    env: { shop_web: { pulled: { PG_MAJOR: '18' } } },
  });
});

it('a node needs two connections, however many services share the image', async () => {
  const onReach = vi.fn();
  const services = ['shop_api', 'shop_cron', 'shop_web'];
  const { successes, env } = await check({ onReach }, LOGINS, services, 'registry.test/web:1');
  expect(successes.map(({ service }) => service)).toEqual(services);
  expect(services.map((service) => env[service]?.current)).toEqual(services.map(() => ({ PG_MAJOR: '18' })));
  expect(onReach).toHaveBeenCalledTimes(2);
});

it('a node that has the image needs no registry', async () => {
  expect((await check({ hasImage: true }, {})).failures).toEqual([]);
});

it.each<[string, Node, RegistryLogins, RegExp]>([
  ['without a login', {}, {}, /^unauthorized$/],
  ['of another architecture', { architecture: 'arm64' }, LOGINS, /built for arm64, but the node is amd64/],
  ['whose pull stalls', { stalls: true }, LOGINS, /timed out/],
])('a node cannot run an image %s', async (_, node, logins, problem) => {
  const { failures } = await check(node, logins);
  expect(failures).toEqual([{ service: 'shop_web', hostname: 'w1', problem: expect.stringMatching(problem) }]);
});

it('the result for an unreachable node is unknown', async () => {
  expect((await check({ isDown: true }, LOGINS)).failures).toMatchObject([{ isUnknown: true }]);
});

it.each([
  [IMAGE, 'new', []],
  [IMAGE, 'old', [{ isUnknown: true, problem: expect.stringContaining('not the same image as on old') }]],
  [`${IMAGE}@sha256:${'a'.repeat(64)}`, 'old', []],
])(
  'a move compares a tag, but not a digest, with the image on its source: %s on %s',
  async (image, source, expected) => {
    const ports = new Map<string, number>();
    for (const name of ['old', 'new']) {
      const engine = createServer((_, response) =>
        response
          .writeHead(200, { 'Content-Type': 'application/json' })
          .end(JSON.stringify({ RootFS: { Layers: [name] } })),
      );
      await new Promise<void>((resolve) => engine.listen(0, '127.0.0.1', resolve));
      onTestFinished(() => void engine.close().closeAllConnections());
      ports.set(name, (engine.address() as AddressInfo).port);
    }
    const provider = {
      reach: async (_: unknown, machine: string) => ok(connect(ports.get(machine) ?? 0, '127.0.0.1')),
    };
    const options = {
      cluster: 'demo' as ClusterName,
      provider,
      logins: {},
      limitMs: 60_000,
      sameAs: source as MachineId,
    };
    const nodes = [{ machine: 'new' as MachineId, hostname: 'new', arch: 'amd64' }];
    const { failures } = await pullImages([{ service: 'db', image, nodes }], options, new AbortController().signal);
    expect(failures).toMatchObject(expected);
  },
);
