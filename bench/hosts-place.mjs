// Shared by the benchmarks on servers: containers with an engine and OpenSSH's server, as the tests have them, and a place for skep.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { runnerImport } from 'vite';
import { root } from './place.mjs';

const support = async (name) => (await runnerImport(join(root, 'test/support', `${name}.ts`))).module;
const [{ startEngine }, { startHosts }, { createWorkspace, startProgram }] = await Promise.all(
  ['engine/real-engine', 'hosts/hosts', 'real-cluster/controller-process'].map(support),
);

/** The first three are managers. */
export const NAMES = ['alpha', 'bravo', 'charlie', 'delta', 'echo'];

/** Needs root. `prepare` gets the engine and answers what the servers are made from: see `startHosts`. */
export async function openEngine(name, images) {
  const engine = await startEngine(name, images ? ['--images', images] : []);
  const place = await createWorkspace();
  const skep = (...args) => startProgram(join(root, 'bin/skep.js'), place, args, { DOCKER_HOST: engine.dockerHost });
  return {
    engine,
    place,
    /** Five servers on a network of their own. */
    servers: (options) => startHosts(engine, NAMES, options),
    /** A command of skep, to its end. Answers its milliseconds. */
    async run(...args) {
      const began = performance.now();
      const command = skep(...args);
      if ((await command.ended) !== 0) throw new Error(`skep ${args.join(' ')}: ${command.log()}`);
      return performance.now() - began;
    },
    startController: () => skep('run', '--log-level', 'warn'),
    async close() {
      await engine.down();
      await place.remove();
    },
  };
}

/** Forgets the keys of all servers, as a computer that never saw them. */
export const forget = (hosts) => writeFileSync(join(hosts.sshConfig, '../known_hosts'), '');

/** Runs a part of hosts-baseline.sh. Answers its milliseconds. */
export async function baseline(hosts, part, ...args) {
  const command = [part, hosts.sshConfig, ...NAMES.map(hosts.addressOf), ...args];
  return Number((await promisify(execFile)(join(root, 'bench/hosts-baseline.sh'), command)).stdout);
}
