import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { backupHistoryOf } from '../../../src/controller/status/backup-history.ts';
import { taskHistoryOf } from '../../../src/controller/status/task-history.ts';
import { createStatusFiles } from '../../../src/controller/store/status-files.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { type StatusFile, statusFileSchema } from '../../../src/model/status/status.ts';
import { PLAIN_SERVICE, type SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { aController, aStatus } from '../../cli/support/status-builder.ts';
import { aStackCluster, failing } from '../../operations/services/support/stack-cluster.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const MINUTE_MS = 60_000;

describe('the list of deployments', () => {
  it('has one entry for each version of the files, with the observed result and no values of variables', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web: { image: 'web:1' } });
    await cluster.deploy({ web: { image: 'web:1', environment: { KEY: 'hunter2-secret' } } }, 1);
    expect(cluster.status().deployments?.[0]).toMatchObject({ result: 'Deploying' });
    await cluster.deploy({ web: failing('fails', { update_config: { failure_action: 'rollback' } }) });
    await cluster.deploy({ web: failing('no-image') }, 120_000);
    const { deployments = [] } = statusFileSchema.parse(cluster.sim.status()).status;
    expect(deployments.map(({ result }) => result)).toEqual(['Failed', 'RolledBack', 'Superseded', 'Succeeded']);
    expect(deployments[0]?.message).toContain('No such image');
    expect(deployments.every(({ startedAt, endedAt = '' }) => endedAt > startedAt)).toBe(true);
    expect(JSON.stringify(deployments)).not.toContain('hunter2');
    expect(cluster.status().taskHistory?.restarts).toEqual([]);
  });
});

describe('the task history', () => {
  /** Observes a service of two replicas whose running tasks have these IDs. */
  function observer() {
    let before: StatusFile | null = null;
    return (
      minute: number,
      ids: string,
      { version = 1, lastOutageAt = null as number | null, isStale = false } = {},
    ) => {
      const tasks = [...ids].map((id) => ({ id, serviceId: 's', desired: 'running', state: 'running' }));
      const swarm = ok({
        services: [{ ...PLAIN_SERVICE, id: 's', name: 'web', version }],
        tasks,
      } as unknown as SwarmView);
      const counts = {
        services: [{ name: 'web', running: ids.length, declared: 2 }],
        ...(isStale && { staleSince: '' }),
      };
      const fields = taskHistoryOf(counts, { before, lastOutageAt, observed: { now: minute * MINUTE_MS, swarm } });
      before = { ...EMPTY, status: { ...EMPTY.status, ...fields, observation: { swarm } } };
      return fields.taskHistory;
    };
  }
  const EMPTY = aStatus();

  it('does not count the tasks of a successful deployment as missing, but those of a failing one', async () => {
    const cluster = await aStackCluster();
    const isAnyMissing = () => cluster.status().taskHistory?.samples.some(({ missing }) => missing);
    await cluster.deploy({ web: { image: 'web:1' } });
    expect(isAnyMissing()).toBe(false);
    await cluster.deploy({ web: failing('fails') });
    expect(isAnyMissing()).toBe(true);
  });

  it('does not change while nothing happens', () => {
    const observe = observer();
    expect(observe(0, 'ab')).toEqual(observe(5_000, 'ab'));
  });

  it('counts a replaced task as a restart for a day, but not an update or a new replica', () => {
    const observe = observer();
    observe(0, 'a');
    observe(1, 'ab');
    observe(2, 'cd', { version: 2 });
    expect(observe(3, 'ce', { version: 2 })).toMatchObject({
      samples: [{ missing: 1, lowest: 1 }, { running: 2 }, { restarts: 1 }],
      restarts: [{ service: 'web', count: 1 }],
    });
    expect(observe(1_500, 'ce', { version: 2 })?.restarts).toEqual([]);
  });

  it('marks the time in which the swarm was unreachable or no controller ran', () => {
    const observe = observer();
    observe(0, 'ab');
    observe(5, 'ab', { isStale: true });
    observe(10, 'ab');
    observe(30, 'ab', { lastOutageAt: 20 * MINUTE_MS });
    const { samples = [] } = observe(31, 'ab', { lastOutageAt: 20 * MINUTE_MS }) ?? {};
    expect(samples.map(({ at, running }) => `${at.slice(14, 16)} ${running}`)).toEqual([
      '00 2',
      '05 null',
      '10 2',
      '20 null',
      '30 2',
    ]);
  });

  it('learns of an outage from a gap between two heartbeats', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'skep-trends-'));
    onTestFinished(() => removeFolder(directory));
    const beat = (minute: number) => aController({ beatAt: isoTime(minute * MINUTE_MS) });
    const [first, second] = [createStatusFiles(directory), createStatusFiles(directory)];
    for (const minute of [1, 2]) await first.writeController(beat(minute));
    await second.writeController(beat(9));
    expect([first.lastOutageAt(), second.lastOutageAt()]).toEqual([null, 2 * MINUTE_MS]);
  });

  it('stays small in a crash loop of two days, and loses no restart of the last day', () => {
    const observe = observer();
    for (let minute = 0; minute < 2_880; minute++) observe(minute, minute % 2 ? 'ab' : 'ac');
    const { samples = [] } = observe(2_880, 'ac') ?? {};
    expect(samples.length).toBeLessThan(160);
    expect(samples.reduce((sum, { restarts = 0 }) => sum + restarts, 0)).toBe(1_440 + 16);
  });
});

describe('the backup history', () => {
  it('adds each completed backup once, including one that shrank, and retains the last 30', () => {
    let before = aStatus();
    const observe = (db: object | null) => {
      const record = db && ({ backups: { services: { db } } } as unknown as ClusterRecord);
      before = { ...before, status: { ...before.status, ...backupHistoryOf([{ service: 'db' }], { before, record }) } };
    };
    for (let i = 0; i < 80; i++) observe({ good: { at: Math.floor(i / 2), bytes: 900 }, tookMs: 7 });
    observe({ good: { at: 39, bytes: 900 }, shrunk: { at: 40, bytes: 1 }, tookMs: 5 });
    observe(null);
    expect(before.status.backupHistory).toHaveLength(30);
    expect(before.status.backupHistory?.slice(-3)).toEqual([
      { service: 'db', at: isoTime(38), bytes: 900, durationMs: 7 },
      { service: 'db', at: isoTime(39), bytes: 900, durationMs: 7 },
      { service: 'db', at: isoTime(40), bytes: 1, durationMs: 5 },
    ]);
  });
});
