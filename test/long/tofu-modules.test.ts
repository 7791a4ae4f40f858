import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { codeOf, fileOf } from '../programs/modules/module-texts.ts';
import { tellOfHetzner, tellOfProxmox } from '../programs/modules/story.ts';
import { layModule } from '../support/cloud/tofu-module.ts';
import { type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { PROXMOX_TOKEN, type ProxmoxStandIn, startProxmox } from '../support/proxmox/stand-in.ts';

/**
 * Needs `terraform` or `tofu` in the PATH, and the providers of the modules: from the registry, or from where the file in
 * TF_CLI_CONFIG_FILE says. With SKEP_TEST_RECORD=1 it writes the tapes of test/process/modules.test.ts.
 */
describe('the bundled modules, with their real providers', { timeout: 600_000 }, () => {
  const isRecording = process.env.SKEP_TEST_RECORD === '1';
  const { TF_CLI_CONFIG_FILE = '' } = process.env;
  const command = execFileSync('/bin/sh', ['-c', 'command -v tofu || command -v terraform'], {
    encoding: 'utf8',
  }).trim();
  const real = { command, ...(TF_CLI_CONFIG_FILE && { env: { TF_CLI_CONFIG_FILE } }) };
  const lay = (module: string, env: Readonly<Record<string, string>>, files = {}) =>
    layModule(isRecording ? module : null, { ...real, env: { ...real.env, ...env }, files }, fileOf(module));

  let hetzner: StandIn;
  let proxmox: ProxmoxStandIn;
  let sshd: ChildProcess;
  /** Proxmox' provider brings files to the hosts by ssh, and notes their keys in HOME. */
  const home = mkdtempSync(join(tmpdir(), 'skep-pve-'));
  let port = 0;

  beforeAll(async () => {
    hetzner = await startHetzner();
    proxmox = await startProxmox(home);
    for (const name of ['key', 'host']) makeKey(join(home, name));
    port = await freePort();
    const options = ['HostKey', 'AuthorizedKeysFile'].map(
      (name, i) => `${name}=${join(home, i === 0 ? 'host' : 'key.pub')}`,
    );
    const all = [
      ...options,
      'ListenAddress=127.0.0.1',
      'PidFile=none',
      'StrictModes=no',
      'UsePAM=no',
      'Subsystem=sftp internal-sftp',
    ];
    // It wants a folder of the system, which only this process sees.
    const start = 'mount -t tmpfs tmpfs /run && mkdir /run/sshd && exec /usr/sbin/sshd "$@"';
    const args = ['-D', '-f', '/dev/null', '-p', `${port}`, ...all.flatMap((one) => ['-o', one])];
    sshd = spawn('unshare', ['--mount', 'sh', '-c', start, 'sshd', ...args]);
  });
  afterAll(async () => {
    sshd?.kill();
    await Promise.all([hetzner?.close(), proxmox?.close()]);
  });

  tellOfHetzner(
    () => lay('hetzner', { HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: hetzner.endpoint }),
    (id) => {
      const server = hetzner.servers.find((each) => String(each.id) === id) as unknown as { private_net: object[] };
      server.private_net.unshift({ network: 1, ip: '192.168.1.7', alias_ips: [], mac_address: '86:00:ff:2a:7d:e2' });
    },
  );

  tellOfProxmox(
    () =>
      lay(
        'proxmox',
        {
          HOME: home,
          PROXMOX_VE_ENDPOINT: proxmox.endpoint,
          PROXMOX_VE_API_TOKEN: PROXMOX_TOKEN,
          PROXMOX_VE_INSECURE: 'true',
        },
        { 'override.tf': sshTo(port, readFileSync(join(home, 'key'), 'utf8')) },
      ),
    {
      loseHost: (name) => void proxmox.off.add(name),
      findHost: (name) => void proxmox.off.delete(name),
      move(id, host) {
        const vm = proxmox.vms.find((each) => String(each.id) === id);
        if (vm) vm.node = host;
      },
    },
  );

  it('proxmox powers off a machine that is deleted, because a shutdown may hang', () => {
    expect(proxmox.asked.filter((asked) => asked.endsWith('/status/stop'))).toHaveLength(1);
    expect(proxmox.asked.filter((asked) => asked.endsWith('/status/shutdown'))).toEqual([]);
  });

  it('are recorded as tested in tried.json', () => {
    const tried = Object.fromEntries(['hetzner', 'proxmox'].map((module) => [module, codeOf(module)]));
    const file = new URL('../programs/modules/tried.json', import.meta.url);
    if (isRecording) writeFileSync(file, `${JSON.stringify(tried, null, 2)}\n`);
    expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual(tried);
  });
});

/** Where both hosts of the stand-in are reached. */
const sshTo = (port: number, key: string): string => `
provider "proxmox" {
  ssh {
    agent       = false
    username    = "root"
    private_key = ${JSON.stringify(key)}
${['pve1', 'pve2'].map((name) => `    node {\n      name    = "${name}"\n      address = "127.0.0.1"\n      port    = ${port}\n    }`).join('\n')}
  }
}
`;

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  const { port } = server.address() as AddressInfo;
  await new Promise((done) => server.close(done));
  return port;
}
