import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RealEngine } from '../engine/real-engine.ts';

/**
 * Makes certificates of nodes expire at once: the shortest that Docker issues are valid for an hour. The swarm gets a certificate
 * authority whose key the test knows. With that key the test signs each node's certificate again, with an end in the past.
 */

const run = promisify(execFile);
const CERTIFICATE = '/var/lib/docker/swarm/certificates/swarm-node.crt';

/** Gives the swarm an authority whose key is in `dir`. */
export async function knownAuthority(engine: RealEngine, manager: string, dir: string): Promise<void> {
  const [key, crt] = [join(dir, 'ca.key'), join(dir, 'ca.crt')];
  const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', crt];
  await run('openssl', ['req', '-x509', ...made, '-subj', '/CN=swarm-ca', '-days', '3650']);
  for (const file of [key, crt]) await engine.docker('cp', file, `${manager}:/root/`);
  const from = ['--ca-cert', '/root/ca.crt', '--ca-key', '/root/ca.key'];
  await engine.inNode(manager, 'swarm', 'ca', '--rotate', '--quiet', ...from);
}

/** Replaces the certificate of a stopped machine with one that has expired. */
export async function expire(engine: RealEngine, machine: string, dir: string): Promise<void> {
  const [crt, pub, ext] = ['crt', 'pub', 'ext'].map((kind) => join(dir, `${machine}.${kind}`)) as [
    string,
    string,
    string,
  ];
  await engine.docker('cp', `${machine}:${CERTIFICATE}`, crt);
  const show = async (...what: string[]) => (await run('openssl', ['x509', '-in', crt, '-noout', ...what])).stdout;
  const [, ...names] = (await show('-subject', '-nameopt', 'sep_multiline')).split('\n').map((line) => line.trim());
  await writeFile(pub, await show('-pubkey'));
  await writeFile(ext, `subjectAltName=${(await show('-ext', 'subjectAltName')).split('\n')[1]?.trim()}\n`);
  const whose = ['-new', '-force_pubkey', pub, '-subj', `/${names.filter(Boolean).join('/')}`, '-extfile', ext];
  const by = ['-CA', join(dir, 'ca.crt'), '-CAkey', join(dir, 'ca.key')];
  await run('openssl', ['x509', ...whose, ...by, '-days', '0', '-out', crt]);
  await engine.docker('cp', crt, `${machine}:${CERTIFICATE}`);
}
