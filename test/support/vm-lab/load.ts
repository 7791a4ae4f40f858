import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { eventually } from '../engine/docker-oracle.ts';
import { removeFolder } from '../remove-folder.ts';
import { sampleCpu, wasSaturated } from './idle-cpu.ts';
import { addressOf, GUESTS, type Guest, startInLab } from './vm-lab.ts';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const HAPROXY = pathOf('../../env/haproxy.sh');
const BALANCER_URL = 'http://10.77.0.1/';
const urlOf = (guest: Guest): string => `http://${addressOf(guest)}:8080/`;

export const log = (text: string): void => void process.stdout.write(`${timeOf(Date.now())} ${text}\n`);
const timeOf = (ms: number): string => new Date(ms).toISOString().slice(11, 19);

/** Starts a process on the lab's network, which is stopped at the end of the test. */
export function spawnInLab(...command: readonly string[]) {
  const child = startInLab(...command);
  onTestFinished(() => void child.kill());
  return child;
}

/** The configuration from the guide, with the lab's addresses. The service `edge` is its health check. */
function haproxyConfig(): string {
  const [, config] = /```haproxy\n(.*?)```/s.exec(readFileSync(pathOf('../../../docs/guides/ports.md'), 'utf8')) ?? [];
  if (!config) throw new Error('the guide has no HAProxy configuration');
  return config.replace(/server \w+ 203\.0\.113\.1(\d)/g, 'server vm$1 10.77.0.1$1');
}

interface Outcome {
  readonly url: string;
  readonly startedAt: number;
  readonly error: string | null;
}

interface Count {
  readonly sent: number;
  readonly failed: number;
  /** The failed requests during which the guests had no idle CPU. */
  readonly starved: number;
}

export interface LoadResult {
  /** Through HAProxy. */
  readonly balancer: Count;
  /** Straight to the routing mesh of nodes that were in service. */
  readonly mesh: Count;
  /** Straight to a node that was out of service, as with DNS round robin. */
  readonly outOfService: Count;
}

/**
 * Sends requests to `web` through HAProxy and through every node.
 * @returns a function that waits until all nodes are in service, stops the load, and counts
 */
export async function startLoad(): Promise<() => Promise<LoadResult>> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => removeFolder(directory));
  const config = join(directory, 'haproxy.cfg');
  writeFileSync(config, haproxyConfig());
  // The first call downloads HAProxy, and the lab's network cannot reach a package mirror.
  execFileSync(HAPROXY, ['-v']);
  const haproxy = spawnInLab(HAPROXY, '-db', '-f', config);
  const changes: { readonly url: string; readonly at: number; readonly isUp: boolean }[] = [];
  createInterface(haproxy.stderr).on('line', (line) => {
    const [, guest, state] = /Server web\/(vm\d) is (UP|DOWN)/.exec(line) ?? [];
    if (guest) changes.push({ url: urlOf(guest as Guest), at: Date.now(), isUp: state === 'UP' });
    log(`haproxy: ${line.slice(0, 140)}`);
  });
  const wasInService = (url: string, time: number): boolean =>
    changes.findLast((change) => change.url === url && change.at <= time)?.isUp ?? true;
  const curl = ['curl', '-fsS', '--noproxy', '*', '--retry', '30', '--retry-connrefused', '--retry-delay', '1'];
  const [code] = await once(spawnInLab(...curl, BALANCER_URL), 'exit');
  if (code !== 0) throw new Error(`HAProxy does not answer: curl exited with ${code}`);

  const client = spawnInLab(process.execPath, pathOf('./http-client.mjs'), BALANCER_URL, ...GUESTS.map(urlOf));
  const outcomes: Outcome[] = [];
  const samples = [sampleCpu()];
  const sampler = setInterval(() => samples.push(sampleCpu()), 1_000);
  onTestFinished(() => clearInterval(sampler));
  const groupOf = ({ url, startedAt }: Outcome): keyof LoadResult => {
    if (url === BALANCER_URL) return 'balancer';
    return wasInService(url, startedAt) ? 'mesh' : 'outOfService';
  };
  createInterface(client.stdout).on('line', (line) => {
    const outcome: Outcome = JSON.parse(line);
    outcomes.push(outcome);
    if (outcome.error && groupOf(outcome) !== 'outOfService')
      log(`request of ${timeOf(outcome.startedAt)} to ${outcome.url} failed: ${outcome.error}`);
  });
  return async () => {
    await eventually('HAProxy uses all nodes', 180_000, async () =>
      GUESTS.every((guest) => wasInService(urlOf(guest), Date.now())),
    );
    client.stdin.end();
    await once(client, 'close');
    haproxy.kill();
    const count = (group: keyof LoadResult): Count => {
      const sent = outcomes.filter((outcome) => groupOf(outcome) === group);
      const failed = sent.filter(({ error }) => error !== null);
      const starved = failed.filter(({ startedAt }) => wasSaturated(samples, startedAt));
      return { sent: sent.length, failed: failed.length, starved: starved.length };
    };
    return { balancer: count('balancer'), mesh: count('mesh'), outOfService: count('outOfService') };
  };
}
