import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createEngine, type Engine } from '../../src/docker/engine.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { DEFAULT_RAFT_LOG, raftLogFor } from '../../src/model/swarm/raft-log.ts';
import type { ApiSwarm } from '../../src/providers/swarm/api.ts';
import { createSwarmUpdates } from '../../src/providers/swarm/swarm-updates.ts';
import { parseSwarm } from '../../src/providers/swarm/swarm-view.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { NODE_FLAGS, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';

/** The record of about ten projects. */
const RECORD_BYTES = 150_000;
const { signal } = new AbortController();
const sockets = mkdtempSync(join(tmpdir(), 'skep-raft-'));
let outer: RealEngine;
let engine: Engine;
let revision = 0;

async function startNode(name: string): Promise<void> {
  await outer.docker(
    ...[
      'run',
      '-d',
      `--name=${name}`,
      `--hostname=${name}`,
      '--cgroupns=host',
      '--volume=/var/lib/docker',
      '--tmpfs=/run',
    ],
    ...NODE_FLAGS.capAdd.map((capability) => `--cap-add=${capability}`),
    ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
    ...[...NODE_FLAGS.binds, `${sockets}:/sockets`].map((bind) => `--volume=${bind}`),
    ...[NODE_IMAGES.newest, 'dockerd', '-H', 'unix:///var/run/docker.sock', '-H', `unix:///sockets/${name}.sock`],
  );
  await eventually(`${name} responds`, 60_000, () => outer.inNode(name, 'version'));
}

const observe = async () => parseSwarm(await engine.call<ApiSwarm>({ method: 'GET', path: '/swarm' }, signal));

async function boundLog(managers: number) {
  const { version, options, raftLog: current = DEFAULT_RAFT_LOG } = await observe();
  const raftLog = raftLogFor(current, RECORD_BYTES, Array(managers).fill('28.5.2'));
  const updates = createSwarmUpdates({
    engineOf: () => engine,
    addressOf: async () => '',
    clock: systemClock,
    failpoint() {},
  });
  await updates.setSwarm(
    { cluster: 'prod' as ClusterName },
    'm1' as MachineId,
    version,
    { ...options, raftLog },
    signal,
  );
  return (await observe()).raftLog;
}

async function writeRecord(times: number, bytes = RECORD_BYTES): Promise<void> {
  for (let n = 0; n < times; n += 1) {
    const { ID, Version, Spec } = await engine.call<{ ID: string; Version: { Index: number }; Spec: object }>(
      { method: 'GET', path: '/configs/record' },
      signal,
    );
    const body = { ...Spec, Labels: { revision: String(++revision), record: 'x'.repeat(bytes) } };
    await engine.call(
      { method: 'POST', path: `/configs/${ID}/update`, query: { version: Version.Index }, body },
      signal,
    );
  }
}

/** After a garbage collection. The resident size follows it only over minutes. */
async function heapMegabytes(): Promise<number> {
  const [profile] = await once(
    get({ socketPath: join(sockets, 'm1.sock'), path: '/debug/pprof/heap?gc=1&debug=1' }),
    'response',
  );
  return Number(/# HeapAlloc = (\d+)/.exec(await text(profile))?.[1]) / 1e6;
}

beforeAll(async () => {
  outer = await startEngine('raft-log');
  await startNode('m1');
  engine = createEngine({
    clock: systemClock,
    poolSize: 1,
    limitMs: 60_000,
    connect: async () => connect(join(sockets, 'm1.sock')),
  });
  await outer.inNode('m1', 'swarm', 'init');
  await engine.call({ method: 'POST', path: '/configs/create', body: { Name: 'record', Data: 'eA==' } }, signal);
});
afterAll(async () => {
  engine?.close();
  await outer?.down();
  rmSync(sockets, { recursive: true, force: true });
});

describe('the Raft log', () => {
  it("holds every write with Docker's defaults, and 500 after the command of the troubleshooting page", async () => {
    expect((await observe()).raftLog).toEqual(DEFAULT_RAFT_LOG);
    await writeRecord(1_000);
    expect(await heapMegabytes()).toBeGreaterThan(150);
    await outer.inNode('m1', 'swarm', 'update', '--snapshot-interval', '500');
    await writeRecord(5);
    await eventually('the log is compacted', 20_000, async () => (await heapMegabytes()) < 120);
  });

  it("stays short with skep's values, without a restart", async () => {
    expect(await boundLog(1)).toEqual({ snapshotInterval: 200, entriesForSlowFollowers: 20 });
    await writeRecord(590);
    expect(await heapMegabytes()).toBeLessThan(64);
  });

  it('lets further managers join, and one catch up that was off during a snapshot', async () => {
    expect(await boundLog(3)).toEqual({ snapshotInterval: 500, entriesForSlowFollowers: 500 });
    const token = await outer.inNode('m1', 'swarm', 'join-token', '-q', 'manager');
    const address = await outer.inNode('m1', 'info', '-f', '{{.Swarm.NodeAddr}}');
    for (const name of ['m2', 'm3']) {
      await startNode(name);
      await outer.inNode(name, 'swarm', 'join', '--token', token, address);
    }
    await outer.docker('kill', 'm3');
    await writeRecord(1_100, 10);
    await outer.docker('start', 'm3');
    await eventually('m3 is back', 60_000, () => outer.inNode('m3', 'node', 'ls'));
    // Without m2, a write succeeds only if m3 has all earlier ones.
    await outer.docker('kill', 'm2');
    await eventually('m1 and m3 commit a write', 60_000, () => writeRecord(1));
  });
});
