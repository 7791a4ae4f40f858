import { once } from 'node:events';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { startAcmeLabFor } from '../support/hosts/acme-server.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { slowService } from '../support/real-cluster/routed-cluster.ts';

/** A route on the provider `hosts`, with the controller installed on the only server. */

let site: ManagersSite;
let lab: Awaited<ReturnType<typeof startAcmeLabFor>>;
afterAll(async () => {
  lab?.stop();
  await site?.down();
});

it('orders a certificate and serves the site, without a warning about the laptop', async () => {
  site = await startManagersSite('routed', ['m1'], { managers: 1 });
  const server = site.hosts.addressOf('m1');
  lab = await startAcmeLabFor(site, 'm1');
  await lab.addRecord('shop.test');
  await site.adopt();
  const https = JSON.stringify(lab.https);
  site.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${https}\n`);
  await site.install();

  site.write(
    'shop/compose.yaml',
    JSON.stringify({ services: { web: { ...slowService('v1'), image: MANAGERS_SERVICE_IMAGE } } }),
  );
  const deployed = await site.skep(
    'deploy',
    'prod',
    'shop',
    '--route',
    'shop.test=web:8080',
    '--yes',
    '--timeout',
    '4m',
  );
  expect(deployed.code, deployed.text).toBe(0);
  expect(deployed.text).not.toContain('on this computer');
  const options = {
    host: server,
    servername: 'shop.test',
    headers: { host: 'shop.test' },
    ca: lab.roots,
    agent: false,
  };
  expect(await text((await once(get(options), 'response'))[0])).toBe('v1\n');
});
