import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../src/base/virtual-clock.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { isFaultConfirmed } from '../../src/model/network/watch.ts';
import { createNetworkWatch } from '../../src/providers/network-watch.ts';
import { parseFindings } from '../../src/providers/swarm/network/parse-findings.ts';
import { aMachine } from '../support/planner/builders.ts';
import { readRecording } from '../support/vm-lab/recordings.ts';

const LAB = 'lab' as ClusterName;
/** A probe that gets no reply takes this long. */
const TIMEOUT_MS = 5_000;

/** A watch whose servers replay a recording. Reconciliations are a minute apart, or follow a hint. */
function aWatch() {
  const { now, swarm } = readRecording('healthy');
  const clock = createVirtualClock(now);
  const closing = new AbortController();
  const world = { servers: readRecording('healthy').servers, isCut: false, isObserved: true, isBusy: () => false };
  const probes = { full: 0, quick: 0 };
  const machines = swarm.servers.map(({ id, name }) => {
    const { engine, ...machine } = aMachine(name);
    return { ...machine, engine: engine && { ...engine, nodeId: id } };
  });
  const watch = createNetworkWatch({
    clock,
    background: closing.signal,
    hints: { notify: observe, hasSubscribers: () => true },
    networksOf: async () => swarm,
    async probe(_, machine, request) {
      probes[request.isQuick ? 'quick' : 'full'] += 1;
      const output = world.servers.find(({ name }) => name === machine)?.output.join('\n') ?? '';
      const isCut = world.isCut;
      if (isCut) await clock.sleep(TIMEOUT_MS);
      const ways = request.ways.map((_, i) => `way ${i} ${isCut ? 'closed' : 'open'}`);
      const lines = [output.replaceAll(/^way .*/gm, ''), ...ways, ...(isCut && world.isBusy() ? ['busy'] : [])];
      const { unknown = [], ...findings } = parseFindings(lines.join('\n'), request);
      const skipped = unknown.filter(({ reason, check }) => reason === 'busy' && check !== 'names');
      return { ...findings, names: [], entries: [], cpuMs: 0, unknown: skipped };
    },
  });
  let view: ReturnType<typeof watch.of>;
  function observe(): void {
    if (world.isObserved) view = watch.of(LAB, machines);
  }
  const confirmed = () =>
    (view?.faults ?? []).filter((fault) => isFaultConfirmed(fault, clock.now())).map(({ kind }) => kind);
  async function run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      if ((clock.now() - now) % 60_000 === 0) observe();
      await clock.step(1_000);
    }
  }
  return { clock, world, probes, run, confirmed, closing, watch, machines, view: () => view };
}

describe('the network watch between reconciliations', () => {
  it('runs three quick probes for each full one while the network is healthy', async () => {
    const { run, probes, confirmed } = aWatch();
    await run(601);
    // Three servers. The first full probe has two rounds.
    expect([probes.full / 3, Math.floor(probes.quick / 30), confirmed()]).toEqual([12, expect.toBeOneOf([3, 4]), []]);
  });

  it.each([61, 66, 74, 76, 106, 119])('reports a cut at second %i within 45 seconds', async (second) => {
    const { run, world, confirmed } = aWatch();
    await run(second);
    world.isCut = true;
    await run(45);
    expect(confirmed()).toEqual(['PacketsLost']);
  });

  it('reports within a minute that overloaded servers are too busy to tell, and no fault', async () => {
    const { run, world, confirmed, view } = aWatch();
    await run(61);
    Object.assign(world, { isCut: true, isBusy: () => true });
    await run(60);
    expect([view()?.skipped?.vm1?.[0], confirmed()]).toEqual([{ check: 'ways', reason: 'busy' }, []]);
    world.isBusy = () => false;
    await run(45);
    expect([view()?.skipped, confirmed()]).toEqual([undefined, ['PacketsLost']]);
  });

  it('reports a cut although the servers are overloaded half of the time', async () => {
    const { run, world, confirmed, clock } = aWatch();
    await run(61);
    Object.assign(world, { isCut: true, isBusy: () => clock.now() % 30_000 < 15_000 });
    await run(120);
    expect(confirmed()).toEqual(['PacketsLost']);
  });

  it('does not clear a cut because the servers become overloaded', async () => {
    const { run, world, confirmed } = aWatch();
    world.isCut = true;
    await run(60);
    world.isBusy = () => true;
    await run(600);
    expect(confirmed()).toEqual(['PacketsLost']);
    world.isCut = false;
    await run(20);
    expect(confirmed()).toEqual([]);
  });

  it('does not report a cut that lasts 10 seconds', async () => {
    const { run, world, confirmed } = aWatch();
    await run(74);
    for (let second = 0; second < 60; second += 1) {
      world.isCut = second < 10;
      await run(1);
      expect(confirmed()).toEqual([]);
    }
  });

  it('reports cleartext within 20 seconds, even if all ports answer', async () => {
    const { run, world, confirmed } = aWatch();
    await run(61);
    world.servers = world.servers.map((server) => ({
      ...server,
      output: server.output.filter((line) => !line.includes('0xd0c4e3')),
    }));
    await run(20);
    expect(confirmed()).toContain('TrafficUnencrypted');

    // The fault clears only when the rules are seen again.
    world.servers = world.servers.map((server) => ({
      ...server,
      output: server.output.filter((line) => !line.includes('rules-read')),
    }));
    await run(120);
    expect(confirmed()).toContain('TrafficUnencrypted');
    world.servers = readRecording('healthy').servers;
    await run(120);
    expect(confirmed()).toEqual([]);
  });

  it("discards a server's port results when its engine restarts", async () => {
    const { run, watch, machines, view } = aWatch();
    await run(5);
    expect(view()?.ports).toHaveLength(6);
    const upgraded = machines.map((machine, i) =>
      i === 0 && machine.engine ? { ...machine, engine: { ...machine.engine, version: '99.0.0' } } : machine,
    );
    expect(watch.of(LAB, upgraded)?.ports).toHaveLength(4);
  });

  it.each([
    ['the checks are turned off', 0, ({ watch }: ReturnType<typeof aWatch>) => watch.stop(LAB)],
    ['the provider closes', 0, ({ closing }: ReturnType<typeof aWatch>) => closing.abort()],
    ['the cluster is no longer reconciled', 90, () => {}],
  ])('sends no more probes once %s', async (_, graceSeconds, stop) => {
    const harness = aWatch();
    await harness.run(65);
    harness.world.isObserved = false;
    stop(harness);
    await harness.run(graceSeconds);
    const before = { ...harness.probes };
    await harness.run(300);
    expect(harness.probes).toEqual(before);
  });
});
