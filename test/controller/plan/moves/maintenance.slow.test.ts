import { expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { createSimulatedHosts } from '../../../../src/providers/simulated/hosts/provider.ts';
import { createHostActs } from '../../../simulation/search/operators/host-acts.ts';
import { aHostsSpec } from '../../../support/hosts/hosts-world.ts';
import { SOURCE } from '../../../support/planner/builders.ts';
import { holdsOf, reconcileFor } from '../../../support/planner/healing.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';

/** An engine upgrade that a pinned database holds, while skep stops that database for other work. */

const MINUTE = 60_000;
const REPOSITORY = 'rest:http://store/';

async function aHeldUpgrade(labels: Record<string, string> = {}) {
  const sim = createSimulatedController(1, { over: (_, parts) => createSimulatedHosts(parts) });
  const stores = { read: async () => ok({ to: REPOSITORY, env: {}, image: 'restic' }) };
  Object.assign(sim.ports, { writer: '0.12', stores });
  const declare = (version: string, lines = ['w1', 'w2']) => {
    const backups = `backups: {to: "${REPOSITORY}", env: backup.env, restoreBeforeStart: false}`;
    const more = `  engine: {version: "${version}"}\n  rollout: {settle: 2s}\n  ${backups}`;
    sim.say({ kind: 'document', desired: expand(aHostsSpec({ more, lines, web: lines.length }), SOURCE) });
  };
  const hosts = ['m1', 'm2', 'm3', 'w1', 'w2'].map((name) => ({ name, zone: 'a', engineVersion: '26.1.5' }));
  await createHostActs(sim.worlds).standUp(sim.cluster, 'me', hosts, null);
  declare('26.1.5');
  await reconcileFor(sim, MINUTE);
  const db = { name: 'db', replicas: 1, localData: ['rows'], constraints: ['node.hostname==w1'], labels };
  await sim.acts.deployService(sim.cluster, db);
  await reconcileFor(sim, MINUTE);
  declare('28.5.2');
  await reconcileFor(sim, 3 * MINUTE);
  expect(holdsOf(sim)).toEqual(['Unplaceable']);
  const world = () => sim.worlds.read(sim.cluster);
  return {
    sim,
    declare,
    backups: () => world()?.record?.backups,
    version: () => world()?.machines.find(({ id }) => id === 'w1')?.engineVersion,
    ask: (request: Pick<Intent, 'kind'> & Partial<Intent>) =>
      sim.intents.push({ id: 'a', by: 'ada', at: sim.clock.now(), reason: null, until: null, ...request }),
  };
}

it('an upgrade that a database holds starts only after the move of that database', async () => {
  const { sim, backups, version, ask } = await aHeldUpgrade();
  const versionsDuringMove = new Set<string | undefined>();
  sim.hooks.beforePass = async () => {
    if (backups()?.move?.phase !== 'over') versionsDuringMove.add(version());
  };
  ask({ kind: 'move', service: 'db', to: 'w2', limitMs: 5 * MINUTE });
  await reconcileFor(sim, 2 * MINUTE);
  expect([[...versionsDuringMove], version()]).toEqual([['26.1.5'], '28.5.2']);
});

it('an upgrade that a database holds does not start while a backup has stopped that database', async () => {
  const { sim, backups, version, ask } = await aHeldUpgrade({ 'skep.backup': 'stop' });
  ask({ kind: 'save', service: 'db' });
  await reconcileFor(sim, 2 * MINUTE);
  expect([backups()?.results?.[0]?.hasSucceeded, version()]).toEqual([true, '26.1.5']);
});

it('a server whose entry was removed is not drained while a backup has stopped the database that holds it', async () => {
  const { sim, declare, backups, ask } = await aHeldUpgrade({ 'skep.backup': 'stop' });
  await sim.acts.labelByHand(sim.cluster, 'w1' as MachineId, { 'skep.data': 'discard' });
  declare('28.5.2', ['w2']);
  await reconcileFor(sim, MINUTE);
  expect(holdsOf(sim)).toEqual(['Unplaceable']);
  ask({ kind: 'save', service: 'db' });
  await reconcileFor(sim, 2 * MINUTE);
  expect([backups()?.results?.[0]?.hasSucceeded, holdsOf(sim)]).toEqual([true, ['Unplaceable']]);
});
