import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { buildOnce } from '../engine/build-once.ts';
import { startEngine } from '../engine/real-engine.ts';
import type { startAcmeLab } from '../real-cluster/acme-lab.ts';
import { removeFolder } from '../remove-folder.ts';
import { log } from './load.ts';
import { addressOf, isLabRunning, KEEPS_LAB, on, startInLab, stopLabUnlessKept, vmLab } from './vm-lab.ts';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

const GATEWAY = '10.77.0.1';
export const DOMAIN = 'shop.test';
/** Both are reserved for documentation, and exist only on the lab's network. */
export const PUBLIC_ADDRESS = { ipv4: '203.0.113.11', ipv6: '2001:db8:77::11' } as const;

async function createGuest(): Promise<void> {
  await vmLab(['up', '1']);
  await vmLab(['exec', 'sysctl', '-w', 'net.ipv6.conf.br0.disable_ipv6=0']);
  await vmLab(['exec', 'ip', 'address', 'add', '2001:db8:77::1/64', 'dev', 'br0', 'nodad']);
  await vmLab(['exec', 'ip', 'route', 'add', PUBLIC_ADDRESS.ipv4, 'dev', 'br0']);
  await vmLab(['docker', 'none']);
  await on('vm1')(`set -e
    printf 'Address=%s\\n' ${PUBLIC_ADDRESS.ipv4}/32 ${PUBLIC_ADDRESS.ipv6}/64 >>/etc/systemd/network/vm1.network
    networkctl reload`);
}

type Authority = Pick<Awaited<ReturnType<typeof startAcmeLab>>, 'acme' | 'roots' | 'proxyTar' | 'controllerEnv'>;
type Defer = (cleanUp: () => unknown) => void;
export type BareServer = Awaited<ReturnType<typeof startBareServer>>;

async function startAuthority(defer: Defer): Promise<Authority> {
  // The lab's network reaches no package mirror.
  await buildOnce('https-tools.sh');
  const node = [process.execPath, '--import', pathOf('../../env/typescript.mjs')];
  const child = startInLab(...node, pathOf('./serve-acme.ts'), GATEWAY, DOMAIN, addressOf('vm1'));
  defer(() => child.stdin.end());
  child.stderr.pipe(process.stderr);
  for await (const line of createInterface(child.stdout)) return JSON.parse(line);
  throw new Error('Pebble did not start');
}

/**
 * Starts vm1 without Docker, with a package repository and a certificate authority in place of the internet. The laptop has an
 * empty project, a release of skep and a builder. With VM_KEEP=1, continues with the guest and the project of an earlier run.
 * @param defer receives what must be undone, in reverse order, also if this rejects
 */
export async function startBareServer(defer: Defer) {
  const isResumed = await isLabRunning();
  if (isResumed && !KEEPS_LAB) throw new Error('this test needs a new guest: run test/env/vm-lab.sh down');
  const work = mkdtempSync(join(tmpdir(), 'skep-laptop-'));
  defer(() => removeFolder(work));
  await promisify(execFile)(process.execPath, [pathOf('../../env/stage-release.mjs'), work]);
  const builder = await startEngine('vm-readme', ['--version', '28.5', '--containerd-store']);
  defer(builder.down);

  defer(stopLabUnlessKept);
  if (!isResumed) await createGuest();
  const home = await vmLab(['dir', 'vm1']);
  const [project, roots] = [join(home, 'shop'), join(home, 'roots.pem')];
  mkdirSync(project, { recursive: true });
  const { acme, proxyTar, controllerEnv, ...authority } = await startAuthority(defer);
  appendFileSync(roots, authority.roots.join('\n'));
  const certificate = readFileSync(controllerEnv.NODE_EXTRA_CA_CERTS);
  await vmLab(['ssh', 'vm1', 'cat >>/etc/ssl/certs/ca-certificates.crt'], certificate);

  const programs = `${work}/skep:${await buildOnce('docker-29.sh')}`;
  const env = {
    ...controllerEnv,
    DOCKER_HOST: builder.dockerHost,
    DOCKER_CONFIG: await buildOnce('buildx'),
    COLUMNS: '4000',
  };
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);

  /** Runs one command in the project's directory. `text` has both streams. */
  async function attempt(line: string): Promise<{ readonly code: number | null; readonly text: string }> {
    log(`$ ${line}`);
    const child = startInLab(
      'env',
      '-C',
      project,
      ...variables,
      'sh',
      '-c',
      `PATH=${programs}:$PATH; exec ${line} 2>&1`,
    );
    const closed = once(child, 'close');
    defer(() => child.kill() && closed);
    child.stdin.end();
    let text = '';
    for await (const output of createInterface(child.stdout)) {
      log(output);
      text += `${output}\n`;
    }
    return { code: (await closed)[0], text };
  }

  const curl = ['curl', '-gfsS', '--noproxy', '*', '-m', '60', '--cacert', roots];
  return {
    project,
    acme,
    proxyTar,
    attempt,
    /** Imports an image on the laptop, and loads it on the server, where compressing it would take minutes. */
    async sendImage(tar: string, name: string, changes: readonly string[]): Promise<void> {
      const archive = join(work, 'image.tar');
      await builder.docker('import', ...changes.flatMap((change) => ['--change', change]), tar, name);
      await builder.docker('save', '--output', archive, name);
      await vmLab(['ssh', 'vm1', 'docker', 'load'], readFileSync(archive));
    },
    /** Like `attempt`, but returns the output, and rejects if the command fails. */
    async type(line: string): Promise<string> {
      const { code, text } = await attempt(line);
      if (code !== 0) throw new Error(`${line} exited with ${code}:\n${text}`);
      return text;
    },
    /** Requests a URL from outside the server. */
    get: (url: string, ...flags: string[]) =>
      vmLab([
        'exec',
        ...curl,
        ...flags,
        ...[DOMAIN, `www.${DOMAIN}`].flatMap((host) => ['--resolve', `${host}:443:${addressOf('vm1')}`]),
        url,
      ]),
  };
}
