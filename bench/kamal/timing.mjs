// @ts-check
// Times a tool's command on the laptop, and what a client sees of it.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { startClient } from './client.mjs';

/**
 * @typedef {import('./lab.mjs').Lab} Lab
 * @typedef {import('./tools.mjs').Tool} Tool
 * @typedef {{ at: number, text: string }} Event `at` is in ms since the epoch
 */

/** The client continues after the command, so that it also sees the old version stop. */
const LINGER_MS = 1_000;
const ANSWER_TIMEOUT_MS = 60_000;
/** Each line starts with seconds since the epoch. */
const READ_EVENTS = `
docker events --since "$1" --until "$2" --format '{{.TimeNano}}e-9 docker: {{.Type}} {{.Action}} {{.Actor.Attributes.name}}' |
  grep -v ' exec_' || true
journalctl -q -u skep-controller -o short-unix --since "@$1"`;

/**
 * The time runs from a line that the laptop's shell prints, so it excludes `docker exec`. Rejects if the command fails.
 * @type {(lab: Lab, tool: Tool, command: string) => Promise<{ startedAt: number, exitedAt: number, output: Event[] }>}
 */
async function run({ dockerHost }, { project }, command) {
  const args = ['-H', dockerHost, 'exec', '-w', project, 'laptop', 'bash', '-c', `echo; ${command} 2>&1; echo $?`];
  const child = spawn('docker', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  /** @type {Event[]} */
  const output = [];
  for await (const text of createInterface(child.stdout)) output.push({ at: Date.now(), text });
  const [first, last] = [output.shift(), output.pop()];
  if (!first || last?.text !== '0')
    throw new Error([`${command} exited with ${last?.text}:`, ...output.map(({ text }) => text)].join('\n'));
  return { startedAt: first.at, exitedAt: last.at, output };
}

/** @type {(lab: Lab, tool: Tool, startedAt: number, events: Event[]) => Promise<void>} */
async function printTimelineIfAsked(lab, tool, startedAt, events) {
  if (!process.env.BENCH_TIMELINE) return;
  const log = await lab.on(tool.name, READ_EVENTS, ...[startedAt, Date.now()].map((ms) => String(ms / 1_000)));
  const onServer = [...log.matchAll(/^(\d\S+) (.*)/gm)].map(([, time, text]) => ({ at: 1_000 * Number(time), text }));
  for (const { at, text } of [...events, ...onServer].sort((a, b) => a.at - b.at))
    console.log(`    ${((at - startedAt) / 1_000).toFixed(2)} ${text}`);
}

/**
 * Returns the seconds until the command exits.
 * @type {(lab: Lab, tool: Tool, command: string) => Promise<number>}
 */
export async function timeCommand(lab, tool, command) {
  const { startedAt, exitedAt, output } = await run(lab, tool, command);
  await printTimelineIfAsked(lab, tool, startedAt, output);
  return (exitedAt - startedAt) / 1_000;
}

/**
 * Times a command after which the site responds with `version`. A failed request sets the exit code.
 * @param {Lab} lab
 * @param {Tool} tool
 * @param {string} command
 * @param {string} version
 */
export async function timeChange(lab, tool, command, version) {
  const { visits, stop } = startClient(tool.site);
  async function runUntilServed() {
    const result = await run(lab, tool, command);
    await sleep(LINGER_MS);
    while (visits.at(-1)?.body !== version && Date.now() < result.exitedAt + ANSWER_TIMEOUT_MS) await sleep(100);
    return result;
  }
  const { startedAt, exitedAt, output } = await runUntilServed().finally(stop);
  const answeredAt = visits.find(({ body }) => body === version)?.endedAt;
  if (answeredAt === undefined) throw new Error(`${tool.site.host} does not serve ${version} after ${command}`);
  const failures = visits.flatMap(({ sentAt, failure }) => (failure ? [{ at: sentAt, text: failure }] : []));
  if (failures.length > 0) process.exitCode = 1;
  await printTimelineIfAsked(lab, tool, startedAt, [...output, ...failures, { at: answeredAt, text: 'first answer' }]);
  return {
    'answers, s': (answeredAt - startedAt) / 1_000,
    'exits, s': (exitedAt - startedAt) / 1_000,
    'slowest request, s': Math.max(...visits.map(({ sentAt, endedAt }) => endedAt - sentAt)) / 1_000,
    'failed requests': failures.length,
  };
}
