import { expect, it } from 'vitest';
import { createProcess } from '../../src/simulation/process.ts';
import { createAccount } from '../simulation/search/cloud/account.ts';
import { cloudProviderOver, textsInMemory } from '../simulation/search/cloud/provider.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('creating a machine is retried until the cloud has capacity, with no other action or event', async () => {
  let limit = 3;
  const sim = createSimulatedController(1, {
    over: (_, { faults, ...parts }) => {
      const account = createAccount({ ...parts, injectedFaults: new Map() });
      const ask: typeof account.ask = async (owner, request, worlds) =>
        request.do === 'create' && account.there(sim.cluster).length >= limit
          ? { error: { kind: 'full', message: 'the account may have 3 machines', retryAfterMs: null } }
          : account.ask(owner, request, worlds);
      const make = cloudProviderOver({ ...account, ask }, textsInMemory());
      return make(
        { ...parts, faults },
        createProcess('p', parts.clock, () => {}),
      );
    },
  });
  sim.declare({ workers: { web: 3 }, spec: { provider: 'cloud', cloud: { program: 'paper', zones: [] } } });
  const told = new Set<string>();
  async function reconcileFor(ms: number): Promise<void> {
    for (const end = sim.clock.now() + ms; sim.clock.now() < end;) {
      const { nextMs } = await sim.pass();
      told.add(sim.status().status.because.replace(/; (not Ready|in progress) since.*/, ''));
      await sim.clock.step(nextMs ?? 20_000);
    }
  }
  await reconcileFor(60_000);
  told.clear();
  await reconcileFor(900_000);
  expect([...told]).toEqual([
    expect.stringMatching(
      /^could not create demo-web-\w+: insufficient capacity: paper: the account may have 3 machines; retrying$/,
    ),
  ]);
  expect(sim.status().status.nodes.map(({ state }) => state)).not.toContain('stopped');
  limit = 4;
  await reconcileFor(60_000);
  expect(sim.status().status.phase).toBe('Ready');
});
