import { describe, expect, it } from 'vitest';
import type { Engine } from '../../src/docker/engine.ts';
import { findMissedPorts } from '../../src/operations/containers/check-listeners.ts';
import { engineWithSockets, socketTable } from '../support/engine/sockets.ts';
import { createFakeClock } from '../support/fake-clock.ts';

/** Port 3000 on each of the task's addresses. */
const ON = { all: '00000000', loopback: '0100007F', ingress: '0400C80A', stack: '0501C80A' };
const tableOf = (...addresses: readonly string[]) =>
  socketTable(addresses.map((hex) => `${hex}:0BB8 00000000:0000 0A`));

/** @param outputAt what cat prints after this many milliseconds */
async function missedPorts(outputAt: (ms: number) => string, isRouted = false) {
  const clock = createFakeClock();
  const startedAt = clock.monotonic();
  const NetworkSettings = { Networks: { ingress: { IPAddress: '10.200.0.4' } } };
  const engine = {
    ...engineWithSockets(''),
    call: async () => ({ Id: 'c1', State: { Running: true }, HostConfig: {}, NetworkSettings }),
    hijack: (call, signal) => engineWithSockets(outputAt(clock.monotonic() - startedAt)).hijack(call, signal),
  } as Engine;
  const caller = { clock, signal: new AbortController().signal };
  const missed = findMissedPorts(engine, 'c1', [{ port: 3000, kind: isRouted ? 'routed' : 'published' }], caller);
  const nextTurn = () => new Promise((resolve) => setImmediate(resolve, 'pending'));
  while ((await Promise.race([missed, nextTurn()])) === 'pending') await clock.step(100);
  return (await missed)?.map(({ addresses }) => addresses);
}

describe('the check of a port', () => {
  it.each([
    ['all', false, []],
    ['ingress', false, []],
    ['stack', false, [['10.200.1.5']]],
    ['stack', true, []],
    ['loopback', true, [['127.0.0.1']]],
  ] as const)('of a task that listens on %s, routed: %s, finds %j', async (address, isRouted, expected) => {
    expect(await missedPorts(() => tableOf(ON[address]), isRouted)).toEqual(expected);
  });

  it('waits for a server that is starting, but not for long', async () => {
    const startingFor = (delayMs: number) => missedPorts((ms) => (ms < delayMs ? tableOf() : tableOf(ON.all)));
    expect([await startingFor(3_000), await startingFor(10_000)]).toEqual([[], [[]]]);
  });

  it('has no result for an image without cat', async () => {
    expect(await missedPorts(() => 'exec: "cat": executable file not found')).toBeUndefined();
  });
});
