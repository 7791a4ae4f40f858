import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { seededRandom } from '../../../src/base/random.ts';
import { createMemoryLeaseStore } from '../../../src/providers/simulated/memory-lease.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import { createWorldStore } from '../../../src/providers/simulated/world-store.ts';
import { infrastructureConformance } from '../../conformance/infrastructure-conformance.ts';
import { leaseStoreConformance } from '../../conformance/lease-store-conformance.ts';
import { recordsConformance } from '../../conformance/records-conformance.ts';
import { simulatedActs } from '../../conformance/simulated-acts.ts';
import { eventuallyBy, type Subject } from '../../conformance/subject.ts';
import { swarmConformance } from '../../conformance/swarm-conformance.ts';
import { taskConformance } from '../../conformance/task-conformance.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aRef } from '../../support/planner/builders.ts';

/** In files every instance has a store of its own, as processes do. */
function makeSubject(at: 'memory' | 'files'): Subject {
  const clock = createFakeClock();
  const random = seededRandom(1);
  const dir = at === 'files' ? mkdtempSync(join(tmpdir(), 'skep-worlds-')) : null;
  const shared = createWorldStore({ at: dir ?? 'memory', clock, random });
  const newProvider = (owner: 'same' | 'other') =>
    createSimulatedProvider({ owner: owner === 'same' ? 'me' : 'you', clock, random, worlds: dir ?? shared });
  return {
    provider: createSimulatedProvider({ owner: 'me', clock, random, worlds: shared }),
    ref: (name) => aRef({ name, managers: 3, workers: { web: 1 } }),
    eventually: eventuallyBy(clock.step, 100),
    newProvider,
    ...simulatedActs(shared),
    async cleanup() {
      if (dir) rmSync(dir, { recursive: true });
    },
  };
}

for (const at of ['memory', 'files'] as const) {
  infrastructureConformance(`simulated worlds in ${at}`, () => makeSubject(at));
  swarmConformance(`simulated worlds in ${at}`, () => makeSubject(at));
  taskConformance(`simulated worlds in ${at}`, () => makeSubject(at));
  recordsConformance(`simulated worlds in ${at}`, () => makeSubject(at));
}

leaseStoreConformance('memory', () => {
  const store = createMemoryLeaseStore();
  return { store, newStore: () => store, cleanup: async () => {} };
});
