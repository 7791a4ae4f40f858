// @ts-check
// The containers of the benchmark: a server for each tool, and the operator's laptop, which builds the images and runs both tools.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runnerImport } from 'vite';
import { BUILDER_FLAGS } from '../builder.mjs';
import { root } from '../place.mjs';
import { packApplication } from './images.mjs';

/** @typedef {Awaited<ReturnType<typeof startLab>>} Lab */

export const SERVERS = ['skep', 'kamal'];
/** No registry listens there, so Docker uses the images that it has. */
export const NO_REGISTRY = 'localhost:1';
export const BASE_IMAGE = `${NO_REGISTRY}/base:1`;

const PREPARE_LAPTOP = `
mkdir -p /opt /tmp ~/.cache
tar -C /opt -xf /in/skep.tar
install -Dm600 /in/key ~/.ssh/id_ed25519
ssh-keyscan -T 60 "$@" >~/.ssh/known_hosts
git config --global user.name bench
git config --global user.email bench@shop.test
for _ in {1..120}; do docker version && break; sleep 1; done`;

/** @type {(path: string) => Promise<any>} */
const importSupport = async (path) => (await runnerImport(join(root, 'test/support', path))).module;

/** @param {string} rootTar the laptop's root file system */
export async function startLab(rootTar) {
  const { startManagersSite } = await importSupport('hosts/managers.ts');
  const { startAcmeLab } = await importSupport('real-cluster/acme-lab.ts');
  const site = await startManagersSite('bench-kamal', SERVERS, { managers: 0 });
  const { engine, hosts } = site;
  /** @type {(server: string) => string} */
  const addressOf = (server) => hosts.addressOf(server);
  const directory = mkdtempSync(join(tmpdir(), 'skep-bench-kamal-'));
  /** This machine's address on the servers' network. */
  const gateway = addressOf('skep').replace(/\d+$/, '1');
  /** @type {any} */
  let acme;

  /** @type {(container: string, script: string, ...args: string[]) => Promise<string>} */
  const on = (container, script, ...args) => engine.docker('exec', container, 'bash', '-ec', script, 'bash', ...args);
  /** @type {(script: string, ...args: string[]) => Promise<string>} */
  const onLaptop = (script, ...args) => on('laptop', script, ...args);

  /** @type {(container: string, tar: string, image: string, ...instructions: string[]) => Promise<void>} */
  async function importImage(container, tar, image, ...instructions) {
    await engine.docker('cp', tar, `${container}:/image.tar`);
    const changes = instructions.map((instruction) => `--change=${instruction}`);
    await on(container, 'docker import "$@"; rm /image.tar', ...changes, '/image.tar', image);
  }

  async function startLaptop() {
    await engine.docker('import', rootTar, 'laptop');
    const mounts = [`--volume=${hosts.key}:/in/key:ro`, `--volume=${await site.archive()}:/in/skep.tar:ro`];
    const path = 'PATH=/opt/skep:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
    const env = [path, 'USER=root', 'LANG=C.UTF-8', 'NO_COLOR=1'].map((variable) => `--env=${variable}`);
    const flags = ['--name=laptop', '--network=hosts-1', ...BUILDER_FLAGS, ...mounts, ...env];
    await engine.docker('run', '-d', ...flags, 'laptop', 'dockerd', '--feature=containerd-snapshotter=true');
    await onLaptop(PREPARE_LAPTOP, ...SERVERS.map(addressOf));
    await importImage('laptop', await packApplication(directory), BASE_IMAGE);
  }

  async function stop() {
    acme?.stop();
    await site.down();
    rmSync(directory, { recursive: true, force: true });
  }

  try {
    acme = await startAcmeLab([addressOf('skep')], gateway);
    await Promise.all([acme.startPebble(90 * 24 * 3_600), startLaptop()]);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    acme,
    directory,
    gateway,
    /** @type {string} */
    dockerHost: engine.dockerHost,
    addressOf,
    on,
    onLaptop,
    importImage,
    /** @type {(path: string, text: string) => Promise<unknown>} */
    writeOnLaptop: (path, text) => onLaptop('mkdir -p "$(dirname "$1")"; printf "%s\\n" "$2" >"$1"', path, text),
    stop,
  };
}
