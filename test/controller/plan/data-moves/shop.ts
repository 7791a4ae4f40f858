import { ok } from '../../../../src/base/result.ts';
import { createStacks } from '../../../../src/controller/stacks/stacks.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { indexRowOf } from '../../../../src/model/status/index-row.ts';
import { alertChangesOf } from '../../../../src/notify/alert-changes.ts';
import { type TrackedAlert, updateAlerts } from '../../../../src/notify/tracked-alerts.ts';
import { generatedComposeRenderer } from '../../../../src/simulation/stacks/compose.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';
import { app, BACKUPS, HOME, labelled, postgres } from '../data/data-cluster.ts';

/** A simulated cluster with `moveData` and one backed-up stack, whose machines a test changes. */

export const FILES = { ...HOME, 'skep.backup': 'files' };
export const SHOP = {
  db: postgres('rows', labelled(HOME)),
  web: app('uploads', labelled(FILES, { replicas: 2 })),
  cron: app('uploads', labelled(HOME)),
};
export const DATABASE = { db: postgres('rows') };

/** @param workers with none, the only manager has the data */
export async function aShop(services: object, workers = 0) {
  const crashes = { isOn: false };
  const sim = createSimulatedController(1, {
    failpoint: (name) => {
      if (crashes.isOn && name === 'write-record:after') throw new Error('killed');
    },
  });
  const run = () => Promise.reject(new Error('there is no program'));
  const stores = { read: async () => ok({ to: BACKUPS.backups.to, env: {}, image: 'restic' }) };
  Object.assign(sim.ports, {
    writer: '0.12',
    stores,
    stacks: createStacks({ specs: '/', env: {}, run, renderer: generatedComposeRenderer }),
  });
  const world = () => sim.worlds.read(sim.cluster);
  const status = () => sim.status().status;
  const machines = () => world()?.machines.map(({ id }) => id as string) ?? [];
  const move = () => world()?.record?.backups?.move;
  const seen = {
    holds: new Set<string>(),
    machines: new Set<string>(),
    moves: new Map<number, Move>(),
    alerts: new Set<string>(),
  };
  const notifications: string[] = [];
  let alerts: readonly TrackedAlert[] = [];

  async function until(isDone: () => unknown): Promise<void> {
    for (let i = 0; i < 900; i++) {
      const { nextMs } = await sim.pass().catch((error) => (crashes.isOn ? { nextMs: 0 } : Promise.reject(error)));
      await new Promise((done) => setImmediate(done));
      for (const { reason, why } of status().holds) seen.holds.add(`${reason}: ${why}`);
      for (const id of machines()) seen.machines.add(id);
      const [now, monotonic] = [sim.clock.now(), sim.clock.monotonic()];
      alerts = updateAlerts(alerts, [indexRowOf(sim.status())], monotonic);
      for (const alert of alertChangesOf(alerts, { now, monotonic })?.firing ?? []) {
        seen.alerts.add(alert.reason);
        notifications.push(JSON.stringify(alert));
      }
      const current = move();
      if (current) seen.moves.set(current.asked, current);
      if (isDone()) return;
      await sim.clock.step(Math.min(Math.max((nextMs ?? 20_000) * 4, 2_000), 20_000));
    }
    throw new Error(`still ${status().because}`);
  }
  function commit(machine: string, rollout: object = {}, more: object = {}, files = services): void {
    const stacks = [{ name: 'shop', watch: '30s', compose: [JSON.stringify({ services: files })] }];
    const spec = {
      backups: { ...BACKUPS.backups, restoreBeforeStart: false },
      ...{ stacks, health: { unhealthyAfter: '2m' }, rollout: { moveData: true, ...rollout }, ...more },
      simulated: { machines: { [workers > 0 ? 'web' : 'managers']: machine } },
      ...(workers > 0 && { managers: { count: 1, availability: 'Drain' } }),
    };
    sim.declare({ workers: workers > 0 ? { web: workers } : {}, spec });
  }
  const isReady = () =>
    status().phase === 'Ready' && world()?.record?.rollout === null && status().stacks?.[0]?.state === 'Healthy';
  commit('first');
  await until(() => isReady() && status().backups?.length && status().backups?.every(({ state }) => state === 'Good'));
  return {
    ...{ sim, status, machines, seen, notifications, crashes, until, commit },
    first: machines(),
    moved: () => [...seen.moves.values()].flatMap(({ sources, why }) => (why === undefined ? sources : [])),
    untilReady: () => until(isReady),
    untilPhase: (phase: Move['phase']) => until(() => move()?.phase === phase),
    /** Returns the holds once an unneeded node has had time to leave. */
    async untilHeld() {
      let heldSince = sim.clock.now();
      await until(() => {
        if (status().holds.length === 0) heldSince = sim.clock.now();
        return sim.clock.now() - heldSince > 90_000;
      });
      return status().holds;
    },
    ask(kind: Intent['kind'], more: Partial<Intent> = {}) {
      const at = sim.clock.now();
      sim.intents.push({ id: `${kind}${at}`, kind, by: 'ada', at, reason: null, until: null, ...more });
    },
  };
}
