import { describe, expect, it } from 'vitest';
import type { IndexFile } from '../../src/model/status/fleet-status.ts';
import { afterDelivery, alertChangesOf } from '../../src/notify/alert-changes.ts';
import { fromSentAlert, type TrackedAlert, updateAlerts } from '../../src/notify/tracked-alerts.ts';

const LOOK_MS = 10_000;

/** What one receiver is told while the fleet goes through these times: minutes, then the troubles of each cluster. */
function told(...times: readonly (readonly [minutes: number, troubles: Readonly<Record<string, string>>])[]) {
  const news: string[] = [];
  let alerts: readonly TrackedAlert[] = [];
  let monotonic = 0;
  for (const [minutes, now] of times) {
    const rows = Object.entries(now).map(([name, words]) => ({
      name,
      troubles: words.split(' ').map((reason) => ({ reason })),
    }));
    for (const end = monotonic + minutes * 60_000; monotonic < end; monotonic += LOOK_MS) {
      alerts = updateAlerts(alerts, rows as unknown as IndexFile['clusters'], monotonic);
      const found = alertChangesOf(alerts, { now: monotonic, monotonic });
      if (!found) continue;
      const begun = found.firing.map(({ cluster, reason }) => `${cluster} ${reason}`);
      news.push([...begun, ...found.resolved.map((name) => `${name} over`)].join(', '));
      alerts = afterDelivery(alerts, found, monotonic);
    }
  }
  return news;
}

const A = { a: 'Degraded' };
const B = { b: 'Degraded' };

describe('alert tracking', () => {
  it('ends an incident with one message, although the alerts of an earlier controller take longer to clear', () => {
    const cleared = (name: string) => ({
      ...fromSentAlert({ cluster: 'a', reason: 'ServiceDown', subject: { kind: 'Service', name }, toldAt: 0 }, 0),
      id: name,
      stands: false,
    });
    const alerts = [cleared('db'), { ...cleared('web'), clearMs: 30_000 }];
    const changesAt = (monotonic: number) => alertChangesOf(alerts, { now: monotonic, monotonic });
    expect([changesAt(110_000), changesAt(120_000)?.resolved]).toEqual([null, ['a']]);
  });

  it('ignores brief problems and brief recoveries', () => {
    expect(told([1.5, A], [1, {}], [1.5, A], [1, {}])).toEqual([]);
    expect(told([3, A], [1, {}], [3, A], [1, {}], [3, A])).toEqual(['a Degraded']);
  });

  it('resolves a cluster once, however many problems it had', () => {
    expect(told([3, A], [3, { a: 'Degraded Braked' }], [3, { a: 'Braked' }], [9, {}])).toEqual([
      'a Degraded',
      'a Braked',
      'a over',
    ]);
  });

  it('resolves problems that started together in one message, even while an older one persists', () => {
    const old = { old: 'DeletionHeld' };
    expect(told([9, old], [9, { ...old, ...A, ...B }], [9, { ...old, ...B }], [9, old])).toEqual([
      'old DeletionHeld',
      'a Degraded, b Degraded',
      'a over, b over',
    ]);
  });

  it('reports a second outage even if the first was never reported as resolved', () => {
    expect(told([9, { ...A, ...B }], [9, B], [9, { ...A, ...B }])).toEqual(['a Degraded, b Degraded', 'a Degraded']);
    expect(told([9, { a: 'Degraded Braked' }], [9, { a: 'Braked' }], [9, { a: 'Degraded Braked' }])).toEqual([
      'a Degraded, a Braked',
      'a Degraded',
    ]);
  });

  it('reports once that most clusters have recovered, even while the last one flaps', () => {
    const all = { ...A, ...B, c: 'Degraded' };
    const flaps = Array.from(
      { length: 9 },
      () =>
        [
          [1, { c: 'Degraded' }],
          [1, {}],
        ] as const,
    ).flat();
    expect(told([3, all], ...flaps, [4, {}])).toEqual([
      'a Degraded, b Degraded, c Degraded',
      'a over, b over',
      'c over',
    ]);
  });

  it('is not affected by wall clock jumps', () => {
    const [alert] = updateAlerts(
      [],
      [{ name: 'a', troubles: [{ reason: 'Degraded' }] }] as unknown as IndexFile['clusters'],
      0,
    );
    expect(alertChangesOf(alert ? [alert] : [], { now: 9e12, monotonic: LOOK_MS })).toBeNull();
  });
});
