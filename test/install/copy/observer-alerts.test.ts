import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/base/random.ts';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { createHistory } from '../../../src/controller/store/history.ts';
import { createStateReplica } from '../../../src/controller/store/state-replica.ts';
import { createStatusFiles } from '../../../src/controller/store/status-files.ts';
import { openObserverAlerts } from '../../../src/install/copy/observer-alerts.ts';
import { notify } from '../../../src/notify/notify.ts';

const MINUTE = 60_000;
const FIRING = expect.stringContaining('prod is unhealthy');
const RESOLVED = expect.stringContaining('Resolved in prod: ');

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'skep-alerts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Two copies with real files, and a receiver that has already been greeted. */
async function startCopies() {
  const messages: string[] = [];
  const server = createServer(async (request, response) => {
    messages.push(JSON.parse((await request.toArray()).join('')).text);
    response.end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const file = join(temporaryDirectory(), 'notify');
  writeFileSync(file, `slack http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`);
  let isRunning = false;
  const clock = createVirtualClock(1_800_000_000_000, async () => {
    do await new Promise((resolve) => setImmediate(resolve));
    while (isRunning && clock.sleepers() === 0);
  });
  const [random, sink] = [seededRandom(1), { emit() {} }];

  async function startCopy(paths = { status: temporaryDirectory(), state: temporaryDirectory() }) {
    const history = createHistory(join(paths.state, 'history.sqlite'), clock, sink);
    onTestFinished(history.close);
    const alerts = await openObserverAlerts(join(paths.state, 'alerts.json'), createStatusFiles(paths.status));
    const replica = alerts.extend(createStateReplica(paths, history));
    /** Runs the notifier while the cluster has these problems, and returns the messages. */
    async function run(isObserver: boolean, ms: number, reasons: readonly string[]): Promise<readonly string[]> {
      const statuses = alerts.statusesFor(isObserver);
      const troubles = reasons.map((reason) => ({ reason, because: reason }));
      const row = { name: 'prod', phase: 'Ready', provider: 'hosts', simulated: false, declared: 3, ready: 3 } as const;
      const clusters = [{ ...row, because: '', troubles }];
      await statuses.writeIndex({ apiVersion: 'skep/v1alpha1', kind: 'FleetIndex', clusters });
      const observerAlerts = isObserver ? undefined : alerts.pending;
      const stop = new AbortController();
      isRunning = true;
      const done = notify({ file, statuses, observerAlerts, clock, random, sink }, stop.signal).finally(() => {
        isRunning = false;
      });
      await clock.step(ms);
      stop.abort();
      await done;
      return messages.splice(0);
    }
    return {
      replica,
      restart: () => startCopy(paths),
      lead: (ms: number, ...reasons: string[]) => run(false, ms, reasons),
      observe: (ms: number, ...reasons: string[]) => run(true, ms, reasons),
    };
  }
  type Copy = Awaited<ReturnType<typeof startCopy>>;

  /** The standby pulls first, which replaces its list of sent alerts before the leader has seen it. */
  async function replicate(leader: Copy, { replica }: Copy): Promise<void> {
    await replica.apply('m1', await leader.replica.serve(await replica.cursorFor('m1', true), true), 'always');
    await leader.replica.apply('m2', await replica.serve(await leader.replica.cursorFor('m2', false), false), 'never');
  }

  const [leader, other] = [await startCopy(), await startCopy()];
  await leader.lead(MINUTE);
  await replicate(leader, other);
  return { leader, other, replicate };
}

describe('an alert that a partitioned observer sent', () => {
  it('is resolved once by the leader, also if the observer restarts', async () => {
    const { leader, other, replicate } = await startCopies();
    expect(await other.observe(MINUTE, 'QuorumLost')).toEqual([FIRING]);
    const restarted = await other.restart();
    await replicate(leader, restarted);
    expect(await leader.lead(MINUTE)).toEqual([]);
    await replicate(leader, restarted);
    expect(await leader.lead(10 * MINUTE)).toEqual([RESOLVED]);
    await replicate(leader, restarted);
    expect(await leader.lead(10 * MINUTE)).toEqual([]);
  });

  it('is resolved once while the observer keeps offering it', async () => {
    const { leader, other, replicate } = await startCopies();
    await other.observe(MINUTE, 'QuorumLost');
    await replicate(leader, other);
    expect(await leader.lead(10 * MINUTE)).toEqual([RESOLVED]);
  });

  it('is not repeated by a leader that sees the same problem', async () => {
    const { leader, other, replicate } = await startCopies();
    await other.observe(3 * MINUTE, 'Degraded');
    await replicate(leader, other);
    expect(await leader.lead(10 * MINUTE, 'Degraded')).toEqual([]);
    expect(await leader.lead(10 * MINUTE)).toEqual([RESOLVED]);
  });

  it('is resolved by that copy if it becomes the leader', async () => {
    const { leader, other, replicate } = await startCopies();
    await other.observe(MINUTE, 'QuorumLost');
    await replicate(leader, other);
    expect(await other.lead(10 * MINUTE)).toEqual([RESOLVED]);
    expect(await other.lead(10 * MINUTE)).toEqual([]);
  });

  it('is not handed over if the observer resolved it', async () => {
    const { leader, other, replicate } = await startCopies();
    await other.observe(MINUTE, 'QuorumLost');
    expect(await other.observe(10 * MINUTE)).toEqual([RESOLVED]);
    await replicate(leader, other);
    expect(await leader.lead(10 * MINUTE)).toEqual([]);
  });
});
