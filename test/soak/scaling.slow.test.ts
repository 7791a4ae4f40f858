import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/base/random.ts';
import { diceOf } from '../../src/simulation/dice.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

/** CI keeps one pool for twelve days; `npm run test:long -- scaling` keeps four for a month, in which far more happens. */
const DAYS = Number(process.env.SKEP_TEST_SCALING_DAYS ?? 12);
const EVENTS_A_DAY = Number(process.env.SKEP_TEST_SCALING_EVENTS ?? 12);
const SEEDS = (process.env.SKEP_TEST_SCALING_SEEDS ?? '1').split(',').map(Number);
const MIXES = Number(process.env.SKEP_TEST_SCALING_MIXES ?? 2);
const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const IDLE_MS = 30 * MINUTE;
/** A simulated engine has 4 GiB, so each such task needs a node of its own. */
const ONE_NODE = { nanoCpus: 0, memoryBytes: 3 * 2 ** 30 };

describe('an autoscaling pool in a soak test', () => {
  it.each(SEEDS)(
    `survives ${DAYS} days of load waves, deployments, jobs, slow boots and leader changes (seed %i)`,
    async (seed) => {
      const { pick, chance, between, roll } = diceOf(seededRandom(seed));
      const sim = createSimulatedController(seed);
      const { clock, cluster, acts } = sim;
      const statuses = new Map();
      sim.ports.statuses.read = async (name) => statuses.get(name) ?? null;
      sim.ports.statuses.write = async (name, file) => void statuses.set(name, file);
      const declare = (bootTime: string) =>
        sim.declare({
          workers: { web: { count: { min: 1, max: 12 }, idleAfter: '30m' } },
          spec: { simulated: { bootTime }, health: { startupTimeout: '15m' } },
        });
      const deploy = (name: string, replicas: number, job?: number) =>
        acts.deployService(cluster, {
          ...{ name, replicas, reservations: ONE_NODE, constraints: ['node.labels.skep.pool==web'] },
          ...(job !== undefined && { job: true, jobMs: job }),
        });

      /** What was really needed at each look, and the size that skep chose then. */
      const looks: { readonly at: number; readonly need: number; readonly count: number }[] = [];
      async function live(ms: number): Promise<void> {
        const end = clock.now() + ms;
        while (clock.now() < end) {
          const { nextMs } = await sim.pass();
          const world = sim.worlds.read(cluster);
          const tasks = world?.swarms[0]?.tasks ?? [];
          const need = Math.max(1, tasks.filter((t) => t.desired !== 'shutdown' && t.state !== 'complete').length);
          looks.push({ at: clock.now(), need, count: world?.record?.sizes?.web?.count ?? 1 });
          // A machine that boots for minutes is looked at each second: that tells nothing new here.
          const wait = nextMs === 0 ? 0 : Math.max(nextMs ?? 15 * MINUTE, MINUTE / 2);
          await clock.step(Math.min(wait, end - clock.now()));
        }
      }

      declare('2s');
      await live(5 * MINUTE);
      const end = clock.now() + DAYS * DAY;
      for (let n = 0; clock.now() < end; n++) {
        const wave = 2 + Math.round(3 * (1 - Math.cos((2 * Math.PI * clock.now()) / DAY)));
        if (chance(0.5)) await deploy('api', wave);
        if (chance(0.5)) await deploy(`job${n % 3}`, 1, between(1, 20) * MINUTE);
        if (chance(0.1)) await acts.changeLeader(cluster);
        if (chance(0.1)) declare(pick(['2s', '1m', '5m', '12m']));
        await live((2 * roll() * DAY) / EVENTS_A_DAY);
      }
      await live(3 * IDLE_MS);

      const changes = looks.flatMap((look, i) => {
        const before = looks[i - 1]?.count ?? look.count;
        return look.count === before ? [] : [{ ...look, before }];
      });
      const tooSoon = changes.filter(
        ({ at, count, before }) =>
          count < before && looks.some((look) => look.at > at - IDLE_MS && look.at <= at && look.need > count),
      );
      const tooMany = changes.filter(({ count, before, need }) => count > before && count > need);
      expect(tooSoon).toEqual([]);
      expect(tooMany).toEqual([]);
      const last = looks.at(-1);
      expect(last?.count).toBe(last?.need);
      expect(changes.length).toBeGreaterThan(DAYS);
    },
  );

  it.each(Array.from({ length: MIXES }, (_, i) => i + 1))(
    'converges and stays stable with tasks of all sizes (mix %i)',
    async (seed) => {
      const { pick, between } = diceOf(seededRandom(seed));
      const sim = createSimulatedController(seed);
      const { clock, cluster, acts } = sim;
      const counts: string[] = [];
      async function live(ms: number): Promise<void> {
        const end = clock.now() + ms;
        while (clock.now() < end) {
          const { nextMs } = await sim.pass();
          const { record, swarms } = sim.worlds.read(cluster) ?? {};
          const waiting = swarms?.[0]?.tasks.filter(({ node, state }) => node === null && state === 'pending').length;
          counts.push(`${record?.sizes?.web?.count} nodes, ${waiting} tasks wait`);
          await clock.step(Math.min(nextMs === 0 ? 0 : Math.max(nextMs ?? MINUTE, MINUTE / 2), end - clock.now()));
        }
      }
      sim.declare({ workers: { web: { count: { min: 1, max: 20 }, idleAfter: '10m' } } });
      await live(MINUTE);
      const sizes = ['a', 'b', 'c', 'd', 'e'].map((name) => ({
        name,
        constraints: ['node.labels.skep.pool==web'],
        reservations: { nanoCpus: pick([0, 0.5e9, 1e9]), memoryBytes: between(1, 14) * 2 ** 28 },
      }));
      for (const most of [6, 3]) {
        for (const one of sizes) await acts.deployService(cluster, { ...one, replicas: between(1, most) });
        await live(5 * 60 * MINUTE);
      }
      counts.splice(0);
      await live(3 * 60 * MINUTE);
      expect([...new Set(counts)]).toHaveLength(1);
      expect(counts[0]).toMatch(/ 0 tasks wait/);
    },
  );
});
