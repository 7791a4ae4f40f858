import { ownAddressFor, startAcmeLab } from '../real-cluster/acme-lab.ts';
import type { ManagersSite } from './managers.ts';

/** No registry listens there, so the server uses the image that it has. */
const PROXY_IMAGE = '127.0.0.1:1/caddy:2.11.9';

/**
 * Starts a certificate authority for one server, makes the server trust it, and gives the server the proxy's image. Call it before
 * the controller is installed, which reads the trusted certificates only at its start.
 */
export async function startAcmeLabFor({ engine, hosts }: Pick<ManagersSite, 'engine' | 'hosts'>, server: string) {
  const address = hosts.addressOf(server);
  const lab = await startAcmeLab([address], await ownAddressFor(address));
  try {
    await lab.startPebble(90 * 24 * 3_600);
    await engine.docker('cp', lab.proxyTar, `${server}:/proxy.tar`);
    await hosts.docker(server, 'import', '/proxy.tar', PROXY_IMAGE);
    await engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, `${server}:/pebble.crt`);
    await hosts.on(
      server,
      'sh',
      '-c',
      'mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt',
    );
  } catch (error) {
    lab.stop();
    throw error;
  }
  /** The value of `spec.https`. */
  const https = { image: PROXY_IMAGE, acme: lab.acme };
  return { ...lab, https };
}
