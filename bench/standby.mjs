// @ts-check
// standby: the memory of the idle controllers on three managers, one of which leads.
//
// Usage: npm run bench -- standby      needs root. BENCH_SKEP names another built checkout to measure
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runnerImport } from 'vite';
import { machine, measured } from './place.mjs';
import { describeControllerMemory } from './server-usage.mjs';

const SERVERS = ['m1', 'm2', 'm3'];
/** By then every thread that parsed the spec has ended, also in skep 0.12. */
const IDLE_AFTER_MS = 125_000;

/** @type {{ module: any }} */
const { module } = await runnerImport(join(measured, 'test/support/hosts/managers.ts'));
const site = await module.startManagersSite('bench-copy', SERVERS);
try {
  await site.adopt();
  await site.install();
  await sleep(IDLE_AFTER_MS);
  console.log(machine());
  for (const server of SERVERS) {
    const onServer = (script) => site.hosts.on(server, 'sh', '-c', script);
    const { role } = JSON.parse(await onServer('cat /var/lib/skep-controller/status/_copy.json'));
    console.log(`${server}, ${role}: ${await describeControllerMemory(onServer)}`);
  }
} finally {
  await site.down();
}
