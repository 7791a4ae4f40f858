// @ts-check
// Shared by the benchmarks that build: the Docker of an operator's computer, in a container next to the node.
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { image, root } from './place.mjs';
import { SERVICE_IMAGE } from './single-node.mjs';

/** The flags of a test node, and the capability with which BuildKit runs a step. */
export const BUILDER_FLAGS = [
  ...['--cgroupns=host', '--volume=/var/lib/docker', '--tmpfs=/run', '--volume=/sys/fs/cgroup:/sys/fs/cgroup:rw'],
  ...['--cap-add=SYS_ADMIN', '--cap-add=NET_ADMIN', '--cap-add=SYS_PTRACE'],
  ...['--security-opt=seccomp=unconfined', '--security-opt=systempaths=unconfined'],
];

/**
 * Returns the environment in which `skep deploy` builds there. The builder has the service image, and ends with the place.
 * @param {{ env: NodeJS.ProcessEnv, image?: string, docker(...args: string[]): string }} place
 * @param {string} base a directory for the builder's socket and client
 * @param {readonly string[]} flags more flags of dockerd
 */
export async function startBuilder(place, base, flags = []) {
  const [bin, config] = [join(base, 'bin'), join(base, 'config')];
  for (const directory of [bin, config]) mkdirSync(directory);
  const buildx = execFileSync(`${root}/test/env/buildx`, { encoding: 'utf8' }).trim();
  symlinkSync(join(buildx, 'cli-plugins'), join(config, 'cli-plugins'));
  const client = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim();
  const socket = `unix://${base}/docker.sock`;
  writeFileSync(join(bin, 'docker'), `#!/bin/sh\nDOCKER_HOST=${socket} exec ${client} "$@"\n`, { mode: 0o755 });
  const daemon = ['--entrypoint=dockerd', place.image ?? image, '-H', socket, ...flags];
  place.docker('run', '-d', ...BUILDER_FLAGS, `--volume=${base}:${base}`, ...daemon);
  const load = `until docker -H "$0" version; do sleep 1; done; docker save "$1" | docker -H "$0" load`;
  await promisify(execFile)('sh', ['-c', load, socket, SERVICE_IMAGE], { env: place.env, timeout: 120_000 });
  return { ...place.env, PATH: `${bin}${delimiter}${process.env.PATH}`, DOCKER_CONFIG: config };
}
