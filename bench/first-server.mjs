// first-server: the way from a server with Docker to a project's first response, and the cost of its controller.
//
// Usage: npm run bench -- first-server [MINUTES]        default 10, 0 for none; needs root (it brings up an engine of the tests' own)
// Prints the commands and the seconds with `skep init`, and with the single steps that it replaces. Then prints the CPU
// and the memory of the idle controller, and of its whole server.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runnerImport } from 'vite';
import { machine } from './place.mjs';
import { printIdleUsage } from './server-usage.mjs';

const root = new URL('..', import.meta.url).pathname;
const { startNewcomerSite } = (await runnerImport(join(root, 'test/support/hosts/newcomer.ts'))).module;

const minutes = Number(process.argv[2] ?? 10);
/** The controller watches a new deployment for five minutes. */
const SETTLE_MS = 310_000;
const COMPOSE = `name: shop
services:
  web:
    image: 127.0.0.1:1/service:1
    ports: [{target: 8080, published: 8080, mode: host}]
    volumes: [uploads:/uploads]
    deploy: {endpoint_mode: dnsrr}
volumes: {uploads: null}
`;

const site = await startNewcomerSite('bench-init', ['s1', 's2'], []);
const { hosts } = site;
try {
  site.write('compose.yaml', COMPOSE);
  const [first, second] = ['s1', 's2'].map((server) => `root@${hosts.addressOf(server)}`);
  const separate = 'SKEP_SPECS=$HOME/clusters SKEP_STATUS=$HOME/status SKEP_STATE=$HOME/state';
  console.log(machine());
  await measure('by hand', 's2', [
    `ssh -o StrictHostKeyChecking=accept-new ${second} docker swarm init`,
    `${separate} skep adopt ${second} --name prod`,
    `${separate} skep install prod`,
    `${separate} skep deploy`,
  ]);
  await measure('skep init', 's1', [`skep init ${first}`, 'skep deploy']);
  if (minutes > 0) {
    await sleep(SETTLE_MS);
    await printIdleUsage((script) => hosts.on('s1', 'sh', '-c', script), minutes);
  }
} finally {
  await site.down();
}

async function measure(title, server, commands) {
  const startedAt = performance.now();
  for (const command of commands.slice(0, -1)) await site.type(command);
  const respond = async () => {
    const url = `http://${hosts.addressOf(server)}:8080/`;
    while (!(await fetch(url).catch(() => null))?.ok) await sleep(100, null, { ref: false });
    return (performance.now() - startedAt) / 1_000;
  };
  const [seconds] = await Promise.all([respond(), site.type(commands.at(-1))]);
  console.log(`${title}: ${commands.length} commands, ${seconds.toFixed(1)} s to the first response`);
}
