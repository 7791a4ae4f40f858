import { loadavg } from 'node:os';
import { expect } from 'vitest';
import { type LoadResult, log, startLoad } from './load.ts';
import { type Guest, on } from './vm-lab.ts';

/** What a rollout by skep and its baseline by hand have in common. */

export const SETTLE_SECONDS = 10;

export const bootIdOf = (guest: Guest) => on(guest)('cat /proc/sys/kernel/random/boot_id');
export const engineOf = (guest: Guest) => on(guest)(`dpkg-query -Wf '$\{Version}' docker.io`);

export async function underLoad(name: string, work: () => Promise<void>): Promise<LoadResult> {
  const stop = await startLoad();
  const startedAt = Date.now();
  await work();
  const seconds = Math.round((Date.now() - startedAt) / 1_000);
  const result = await stop();
  log(`${name}: ${seconds} s, load average ${loadavg()[1]?.toFixed(1)}, ${JSON.stringify(result)}`);
  expect(result.balancer.sent).toBeGreaterThan(seconds);
  return result;
}
