import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { Hints } from '../../../src/base/hints.ts';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { LocalConnections } from '../../../src/providers/local/connections.ts';
import { createSwarmEvents } from '../../../src/providers/swarm/swarm-events.ts';

const demo = 'demo' as ClusterName;
const machine = (id: string, isManager: boolean) => ({ id, engine: { isManager } }) as unknown as Machine;
const turn = () => new Promise((resolve) => setImmediate(resolve));

function aSwarm() {
  const open: { id: MachineId; tells: boolean; events: PassThrough; signal: AbortSignal }[] = [];
  const connections = {
    to: (_: ClusterName, id: MachineId) => ({
      async stream({ query }: { query: { filters: { type: string[] } } }, signal: AbortSignal) {
        const events = new PassThrough();
        open.push({ id, tells: query.filters.type.includes('node'), events, signal });
        return events as unknown as IncomingMessage;
      },
    }),
  } as unknown as LocalConnections;
  const given: ClusterName[] = [];
  const hints = {
    notify: (cluster: ClusterName) => given.push(cluster),
    hasSubscribers: () => true,
  } as unknown as Hints<ClusterName>;
  const clock = createVirtualClock(0);
  const { follow } = createSwarmEvents(connections, hints, clock, new AbortController().signal);
  const living = () =>
    open.flatMap(({ id, tells, signal, events }) =>
      signal.aborted || events.writableEnded ? [] : [tells ? `${id} tells` : `${id}`],
    );
  return { open, given, clock, follow, living };
}

describe('swarm events', () => {
  const all = [machine('w1', false), machine('m1', true), machine('m2', true)];

  it('are streamed from one manager, and from another when that one fails', async () => {
    const { open, given, follow, living } = aSwarm();
    follow(demo, all);
    follow(demo, all);
    await turn();
    expect(living()).toEqual(['m1 tells', 'm2']);
    open[0]?.events.write('{"Type":"node","Action":"update"}\n');
    await turn();
    expect(given).toEqual([demo]);
    follow(demo, [machine('m1', false), machine('m2', true)]);
    await turn();
    expect(living()).toEqual(['m2 tells']);
    follow(demo, all);
    await turn();
    expect(living()).toEqual(['m2 tells', 'm1']);
    expect(given).toEqual([demo]);
  });

  it('report a lost manager when the stream ends, but not when a proxy closes it immediately', async () => {
    const { open, given, clock, follow, living } = aSwarm();
    follow(demo, all);
    await turn();
    open[1]?.events.end();
    await turn();
    await turn();
    expect(given).toEqual([]);
    follow(demo, all);
    await clock.step(60_000);
    expect(living()).toEqual(['m1 tells', 'm2']);
    open[2]?.events.end();
    await turn();
    await turn();
    expect(given).toEqual([demo]);
  });
});
