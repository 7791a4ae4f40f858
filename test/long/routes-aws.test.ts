import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { generatePlaceholder } from '../../src/controller/sites/certificates.ts';
import { readControllerState } from '../../src/install/aws/controller-state.ts';
import { mockInstanceConnect } from '../support/aws/instance-connect.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { startOutsideServices } from '../support/aws/outside-services.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { openEventStream } from '../support/real-cluster/open-connections.ts';
import { slowService } from '../support/real-cluster/routed-cluster.ts';

/** A reload behind the load balancer of the AWS emulator, with real instances. */

const CADDY = 'caddy:2.11.9';
const to = (name: string) => ({ host: `${name}.test`, service: 'web', port: 8080, certificate: `${name}.pem` });

let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
let outside: Awaited<ReturnType<typeof startOutsideServices>>;

const set = (path: string, value: unknown) => `--set 'spec.${path}=${JSON.stringify(value)}'`;
const statusOf = async () => (await readControllerState(aws.account.table('skep'), 'prod', Date.now)).status?.status;

beforeAll(async () => {
  aws = await openLaunchAccount('routes-aws');
  Object.assign(process.env, mockInstanceConnect(aws.directory).env);
  await aws.engine.docker('import', join(await buildOnce('https-tools.sh'), 'proxy.tar'), CADDY);
  outside = await startOutsideServices(aws, [CADDY]);
  const specs = join(aws.cwd, 'clusters');
  await writeFile(join(specs, 'shop.json'), JSON.stringify({ services: { web: slowService('v1') } }));
  for (const name of ['shop', 'new'])
    await writeFile(join(specs, `${name}.pem`), generatePlaceholder(`${name}.test`), { mode: 0o600 });
  const fields = [
    set('https', { image: CADDY }),
    set('stacks', [{ name: 'shop', compose: ['shop.json'], routes: [to('shop')] }]),
  ].join(' ');
  await aws.run(
    `skep create prod --provider aws --managers 1 --size 1 --load-balancer ${fields} --archive ${aws.archive} --sync --timeout 10m --yes-i-know prod`,
  );
  await aws.run('skep wait prod --for Deployed --timeout 10m');
}, 1_800_000);
afterAll(async () => {
  outside?.close();
  await aws?.close();
}, 300_000);

it('leaves a stream through the load balancer open while a domain is added', async () => {
  const host = await eventually('the load balancer has port 443', 300_000, async () => {
    const endpoint = (await statusOf())?.endpoints.find((one) => one.includes(':443 ->'));
    return endpoint?.split(':')[0] ?? null;
  });
  const optionsOf = (name: string) => ({
    host,
    servername: name,
    headers: { host: name },
    rejectUnauthorized: false,
    agent: false,
  });
  const isOpen = await eventually('the site is served', 120_000, () =>
    openEventStream({ ...optionsOf('shop.test'), path: '/cgi-bin/stream' }),
  );
  await aws.run(`skep update prod ${set('stacks[0].routes', [to('shop'), to('new')])} --sync --timeout 5m`);
  await aws.run('skep wait prod --for Deployed --timeout 5m');
  const [response] = await once(get(optionsOf('new.test')), 'response');
  expect([await text(response), await isOpen()]).toEqual(['v1\n', true]);
}, 900_000);
