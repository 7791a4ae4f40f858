import { once } from 'node:events';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { ownAddressFor, startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY, slowService } from '../support/real-cluster/routed-cluster.ts';

/** A route on the provider `hosts`, with the controller installed on the only server. */

let site: ManagersSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;
afterAll(async () => {
  lab?.stop();
  await site?.down();
});

it('orders a certificate and serves the site, without a warning about the laptop', async () => {
  site = await startManagersSite('routed', ['m1'], { managers: 1 });
  const { engine, hosts } = site;
  const server = hosts.addressOf('m1');
  lab = await startAcmeLab([server], await ownAddressFor(server));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord('shop.test')]);
  await engine.docker('cp', lab.proxyTar, 'm1:/proxy.tar');
  await hosts.docker('m1', 'import', '/proxy.tar', CADDY);
  await engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, 'm1:/pebble.crt');
  await hosts.on('m1', 'sh', '-c', 'mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt');
  await site.adopt();
  const https = JSON.stringify({ image: CADDY, acme: lab.acme });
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
