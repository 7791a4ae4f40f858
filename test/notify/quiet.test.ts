import { describe, expect, it } from 'vitest';
import { indexRowOf } from '../../src/model/status/index-row.ts';
import { alertChangesOf } from '../../src/notify/alert-changes.ts';
import { type TrackedAlert, updateAlerts } from '../../src/notify/tracked-alerts.ts';
import { aCluster, one, type SimulatedController } from '../support/planner/healing.ts';

const NEWER = { engine: { config: { debug: true } } };
const LOOK_MS = 10_000;
const FLEET = { managers: 3, workers: { web: 4 } } as const;

/** Keeps a cluster until it is Ready again, for this long at most, and answers of what a receiver would be told. */
async function toldOf(sim: SimulatedController, ms: number): Promise<readonly string[]> {
  const told = new Set<string>();
  let alerts: readonly TrackedAlert[] = [];
  for (const end = sim.clock.now() + ms; sim.clock.now() < end;) {
    await sim.pass();
    const { status } = sim.status();
    const [now, monotonic] = [sim.clock.now(), sim.clock.monotonic()];
    alerts = updateAlerts(alerts, [indexRowOf(sim.status())], monotonic);
    for (const { reason } of alertChangesOf(alerts, { now, monotonic })?.firing ?? []) told.add(reason);
    if (status.phase === 'Ready') break;
    await sim.clock.step(LOOK_MS / 2);
  }
  return [...told];
}

describe('no alert is sent', () => {
  it('for a successful rollout', async () => {
    const sim = await aCluster(FLEET);
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
    sim.declare({ ...FLEET, spec: NEWER });
    expect(await toldOf(sim, 20 * 60_000)).toEqual([]);
    expect(sim.status().status).toMatchObject({ phase: 'Ready', pools: [{ outdated: 0 }, { outdated: 0 }] });
    expect(sim.events.filter(({ code }) => code === 'SKP302').length).toBeGreaterThan(30);
  });

  it('for an aborted rollout, however long it stays aborted', async () => {
    const sim = await aCluster(FLEET);
    sim.declare({ ...FLEET, spec: NEWER });
    await sim.pass();
    const intent = { id: 'a', kind: 'abort', by: 'ann', at: sim.clock.now(), reason: null, until: null } as const;
    sim.intents.push(intent);
    expect(await toldOf(sim, 15 * 60_000)).toEqual([]);
    expect(sim.status().status).toMatchObject({ phase: 'Held', holds: [{ why: 'the rollout was aborted by ann' }] });
  });

  it.each(['managers', 'web'])('for one lost node in %s, which skep replaces', async (pool) => {
    const sim = await aCluster(FLEET);
    await sim.acts.removeMachine(sim.cluster, await one(sim, pool));
    expect(await toldOf(sim, 10 * 60_000)).toEqual([]);
    expect(sim.status().status.phase).toBe('Ready');
  });
});
