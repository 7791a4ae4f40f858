import { createStacks } from '../../../../../src/controller/stacks/stacks.ts';
import { isoTime } from '../../../../../src/model/iso-time.ts';
import type { Provider } from '../../../../../src/providers/provider.ts';
import { generatedComposeRenderer } from '../../../../../src/simulation/stacks/compose.ts';
import { createFakeClock } from '../../../../support/fake-clock.ts';
import { createSimulatedController } from '../../../../support/planner/simulated-controller.ts';

const HOUR_MS = 3_600_000;
export const NIGHTLY = { 'skep.schedule': '0 3 * * *' };

interface Overrides {
  readonly labels?: Readonly<Record<string, string>>;
  readonly deploy?: object;
  readonly over?: (world: Provider) => Provider;
}

/** A cluster with one job and a web server, kept from this time on. */
export async function aClusterWithJob(from: string, { labels = NIGHTLY, deploy = {}, over }: Overrides = {}) {
  const clock = createFakeClock(Date.parse(from));
  const sim = createSimulatedController(1, { clock, ...(over && { over }) });
  const stacks = createStacks({
    specs: '/',
    env: {},
    renderer: generatedComposeRenderer,
    run: async () => {
      throw new Error('there is no program');
    },
  });
  let ahead = 0;
  Object.assign(sim.ports, { stacks, clock: { ...clock, now: () => clock.now() + ahead } });
  const declare = (services: object, maintenance = { timeZone: 'Europe/Paris' }) =>
    sim.declare({
      managers: 1,
      spec: { provider: 'simulated', maintenance, stacks: [{ name: 'shop', compose: [JSON.stringify({ services })] }] },
    });
  const services = { web: { image: 'web' }, job: { image: 'job', deploy: { labels, ...deploy } } };
  declare(services);
  /** When runs began, in UTC. */
  const starts: string[] = [];
  sim.worlds.watch((_, cause) => {
    if (cause === 'run-job') starts.push(isoTime(clock.now()).slice(5, 16));
  });
  /** Keeps the cluster until that time, as the loop does. */
  async function until(time: string): Promise<void> {
    const end = Date.parse(time);
    while (clock.now() < end) {
      const { nextMs } = await sim.pass();
      await clock.step(Math.min(nextMs ?? HOUR_MS, end - clock.now()));
    }
    await sim.pass();
  }
  /** The clock of skep's computer is set to another time. */
  const setClock = (ms: number): void => {
    ahead += ms;
  };
  const job = () => sim.status().status.jobs?.[0];
  const stack = () => sim.status().status.stacks?.[0];
  return { sim, clock, services, declare, starts, until, setClock, job, stack };
}
