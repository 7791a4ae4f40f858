// @ts-check
// The measurements of the benchmark. Each can run without the others.
import { setTimeout as sleep } from 'node:timers/promises';
import { generateLoad } from '../route-client.mjs';
import { withLatency } from './latency.mjs';
import { compare } from './pairs.mjs';
import { timeChange, timeCommand } from './timing.mjs';
import { commitVersion, writeComposeFile } from './tools.mjs';

/**
 * @typedef {import('./lab.mjs').Lab} Lab
 * @typedef {import('./tools.mjs').Tool} Tool
 * @typedef {(bench: { lab: Lab, skep: Tool, kamal: Tool, pairs: number }) => Promise<void>} Part
 */

const ROUND_TRIP_MS = 100;
const MEMORY_SAMPLE_MS = 2_000;
const LOAD = { connections: 16, durationMs: 2_000 };
/** The proportional set size counts a page once, however many processes share it. */
const READ_MEMORY = 'for p in /proc/[0-9]*; do [ "$p" = /proc/$$ ] || grep ^Pss: "$p/smaps_rollup" || true; done';

/** @type {(lab: Lab, tool: Tool) => ReturnType<typeof timeChange>} */
const timeRelease = async (lab, tool) => timeChange(lab, tool, tool.commands.deploy, await commitVersion(lab, tool));

/**
 * The first release after the setup fills the caches.
 * @type {(lab: Lab, tools: readonly Tool[]) => Promise<void>}
 */
async function warmUp(lab, tools) {
  for (const tool of tools) if (tool.commits < 2) await timeRelease(lab, tool);
}

/** @type {Part} */
async function release({ lab, skep, kamal, pairs }) {
  await warmUp(lab, [skep, kamal]);
  await compare('A one-line change', [skep, kamal], pairs, (tool) => timeRelease(lab, tool));
}

/** @type {Part} */
async function rollback({ lab, skep, kamal, pairs }) {
  await warmUp(lab, [skep, kamal]);
  await compare('A rollback', [skep, kamal], pairs, async (tool) => {
    if (tool.releases.length < 2) await timeRelease(lab, tool);
    tool.releases.pop();
    const { commit, version } = tool.releases[tool.releases.length - 1];
    return timeChange(lab, tool, tool.commands.rollback(commit), version);
  });
}

/** @type {Part} */
async function latency({ lab, skep, kamal, pairs }) {
  await warmUp(lab, [skep, kamal]);
  await withLatency(lab, ROUND_TRIP_MS, () =>
    compare(`A one-line change at ${ROUND_TRIP_MS} ms`, [skep, kamal], pairs, (tool) => timeRelease(lab, tool)),
  );
}

/** @type {Part} */
const commands = ({ lab, skep, kamal, pairs }) =>
  withLatency(lab, ROUND_TRIP_MS, () =>
    compare(`Commands at ${ROUND_TRIP_MS} ms`, [skep, kamal], pairs, async (tool) => ({
      'logs, s': await timeCommand(lab, tool, tool.commands.logs),
      'exec, s': await timeCommand(lab, tool, tool.commands.exec),
    })),
  );

/** @type {Part} */
const memory = ({ lab, skep, kamal, pairs }) =>
  compare('Memory of the whole server, without traffic', [skep, kamal], pairs, async ({ name }) => {
    await sleep(MEMORY_SAMPLE_MS);
    const kilobytes = (await lab.on(name, READ_MEMORY)).match(/\d+/g) ?? [];
    return { 'PSS, MB': Math.round(kilobytes.map(Number).reduce((a, b) => a + b, 0) / 1_024) };
  });

/** @type {Part} */
const throughput = ({ skep, kamal, pairs }) =>
  compare(`Throughput on ${LOAD.connections} connections`, [skep, kamal], pairs, async ({ site }) => {
    /** @param {string} method */
    async function perSecond(method) {
      return (await generateLoad({ ...site, body: '\n' }, LOAD.connections, LOAD.durationMs, { method })).perSecond;
    }
    return { 'GET per second': await perSecond('GET'), 'POST per second': await perSecond('POST') };
  });

/** @type {Part} */
async function volume({ lab, skep, pairs }) {
  await writeComposeFile(lab, skep, { hasVolume: true });
  await timeRelease(lab, skep);
  await compare('A one-line change to a service with a volume', [skep], pairs, (tool) => timeRelease(lab, tool));
}

/** In the order in which they run. `volume` is last, because the volume stays. */
export const PARTS = { release, rollback, latency, commands, memory, throughput, volume };
