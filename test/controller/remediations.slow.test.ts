import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { ON_SERVER, REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { expand } from '../../src/model/desired.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { checkMembers } from '../../src/operations/doctor/swarm/check-members.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { NewService } from '../../src/providers/simulated/actions.ts';
import { createSimulatedHosts } from '../../src/providers/simulated/hosts/provider.ts';
import { createHostActs } from '../simulation/search/operators/host-acts.ts';
import { typeDocker, typeOnNode } from '../support/engine/simulated-docker.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../support/planner/builders.ts';
import {
  aCluster,
  expectConverged,
  namesOf,
  one,
  reconcileFor,
  type SimulatedController,
} from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Somebody types Docker's command out of the status where skep says it, and what it was about ends. `test/long/by-hand.test.ts` types the same
 * commands on a real cluster, so Docker knows them.
 */

const MINUTE = 60_000;
const ON_WEB = ['node.labels.skep.pool==web'];
const told = (sim: SimulatedController): string => {
  const { because, holds, notices = [], drift } = sim.status().status;
  return [
    because,
    ...holds.map(({ release }) => release),
    ...notices.map(({ cure }) => cure),
    ...drift.map(({ answer }) => answer),
  ].join('\n');
};
/** Types the cure, and expects that skep says it no more. */
async function applyRemediation(sim: SimulatedController, command: string): Promise<string> {
  const said = await runAdvice(told(sim), command, (line) => typeDocker(sim, line));
  await reconcileFor(sim, 2 * MINUTE);
  expect(told(sim)).not.toContain(command);
  return said;
}
const workersOf = async (sim: SimulatedController): Promise<number> => (await namesOf(sim, 'web')).length;

/** A manager and three workers with a service, one of which is too many. */
async function shrinking(
  service: NewService,
  before?: (sim: SimulatedController) => Promise<unknown>,
): Promise<SimulatedController> {
  const sim = await aCluster({ workers: { web: 3 } });
  await sim.acts.deployService(sim.cluster, { constraints: ON_WEB, ...service });
  await reconcileFor(sim, MINUTE);
  await before?.(sim);
  sim.declare({ workers: { web: 2 } });
  await reconcileFor(sim, MINUTE);
  expect(await workersOf(sim)).toBe(3);
  return sim;
}

/** Its root certificate ends within days, until somebody replaces it. Simulated ones never end. */
const withOldRoot = (world: Provider): Provider => ({
  ...world,
  swarm: {
    ...world.swarm,
    async observe(...ask) {
      const seen = await world.swarm.observe(...ask);
      const security = seen.ok && seen.value?.security;
      if (!security || (security.rootRotations ?? 0) > 0) return seen;
      return ok({ ...seen.value, security: { ...security, rootExpiresAt: START + MINUTE } });
    },
  },
});

/** Their engines answer, and nothing tells what lies on their disks. */
const withOlderAgents = (world: Provider): Provider => ({
  ...world,
  infrastructure: {
    ...world.infrastructure,
    async observe(...ask) {
      const seen = await world.infrastructure.observe(...ask);
      if (!seen.ok) return seen;
      return ok({ ...seen.value, machines: seen.value.machines.map(({ localData: _, ...machine }) => machine) });
    },
  },
});

describe('a node pending removal', () => {
  it('is removed once its hold label is removed', async () => {
    const sim = await aCluster({ workers: { web: 1 } });
    const node = await one(sim, 'web');
    await sim.acts.labelByHand(sim.cluster, node, { 'skep.hold': 'mine' });
    sim.declare({ workers: { web: 0 } });
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.removeHoldLabel(sim.cluster, node));
    expect(await workersOf(sim)).toBe(0);
  });

  it('is removed once its data is marked as discardable, for the node or for the service', async () => {
    for (const ofAll of [true, false]) {
      const sim = await aCluster({ workers: { web: 1 } });
      const node = await one(sim, 'web');
      await sim.acts.deployService(sim.cluster, {
        name: 'db',
        replicas: 1,
        constraints: ON_WEB,
        localData: ['pgdata'],
      });
      await reconcileFor(sim, MINUTE);
      sim.declare({ workers: { web: 0 }, managers: 1 });
      await reconcileFor(sim, MINUTE);
      if (ofAll) await applyRemediation(sim, REMEDIATION_COMMANDS.discardNodeData(sim.cluster, node));
      else await applyRemediation(sim, REMEDIATION_COMMANDS.discardServiceData(sim.cluster, 'db'));
    }
  });

  it('is removed once an unschedulable service is allowed to stop', async () => {
    const sim = await shrinking({ name: 'db', replicas: 3, maxReplicasPerNode: 1 });
    await applyRemediation(sim, REMEDIATION_COMMANDS.stopInDrain(sim.cluster, 'db'));
    expect(await workersOf(sim)).toBe(2);
  });

  it('is removed once the failed update of its service is rolled back', async () => {
    const web: NewService = { name: 'web', replicas: 6, updateOrder: 'start-first', constraints: ON_WEB };
    const sim = await shrinking(web, (kept) => kept.acts.deployService(kept.cluster, { ...web, broken: true }));
    await applyRemediation(sim, REMEDIATION_COMMANDS.rollBack(sim.cluster, 'web'));
    expect(await workersOf(sim)).toBe(2);
  });

  it('is removed once the restart count of its service is reset', async () => {
    const sim = await aCluster({ workers: { web: 3 } });
    await sim.acts.deployService(sim.cluster, {
      name: 'db',
      replicas: 6,
      restartMaxAttempts: 1,
      constraints: ON_WEB,
    });
    await sim.clock.step(2_000);
    for (const web of [2, 1]) {
      sim.declare({ workers: { web } });
      await reconcileFor(sim, MINUTE);
    }
    await applyRemediation(sim, REMEDIATION_COMMANDS.forceUpdate(sim.cluster, 'db'));
    expect(await workersOf(sim)).toBe(1);
  });

  it('is removed once skep is told not to wait for a long-running job', async () => {
    const sim = await shrinking({ name: 'sums', replicas: 6, job: true, jobMs: 600_000 });
    await applyRemediation(sim, REMEDIATION_COMMANDS.skipInDrain(sim.cluster, 'sums'));
    expect(await workersOf(sim)).toBe(2);
  });
});

it('a server with local data is upgraded once the service is pinned to it and allowed to stop', async () => {
  const sim = createSimulatedController(1, { over: (_, parts) => createSimulatedHosts(parts) });
  const declare = (version: string) =>
    sim.say({
      kind: 'document',
      desired: expand(aHostsSpec({ more: `  engine: {version: "${version}"}\n  rollout: {settle: 2s}` }), SOURCE),
    });
  const hosts = ['m1', 'm2', 'm3', 'w1', 'w2'].map((name) => ({ name, zone: 'a', engineVersion: '26.1.5' }));
  await createHostActs(sim.worlds).standUp(sim.cluster, 'me', hosts, null);
  declare('26.1.5');
  await reconcileFor(sim, 2 * MINUTE);
  await sim.acts.deployService(sim.cluster, {
    name: 'db',
    replicas: 1,
    localData: ['pgdata'],
    constraints: ['node.hostname!=m1', 'node.hostname!=m2', 'node.hostname!=m3'],
  });
  await reconcileFor(sim, 5_000);
  declare('28.5.2');
  await reconcileFor(sim, 5 * MINUTE);
  const [home = ''] = /(?<=node\.hostname==)\w+/.exec(told(sim)) ?? [];
  await applyRemediation(sim, REMEDIATION_COMMANDS.pinToNode(sim.cluster, 'db', home));
  await applyRemediation(sim, REMEDIATION_COMMANDS.stopInDrain(sim.cluster, 'db'));
  await reconcileFor(sim, 5 * MINUTE);
  expect(sim.worlds.read(sim.cluster)?.machines.map(({ engineVersion }) => engineVersion)).toEqual(
    hosts.map(() => '28.5.2'),
  );
});

it('a node whose agent does not report local data is queried directly', async () => {
  const sim = createSimulatedController(1, { over: withOlderAgents });
  sim.declare({ workers: { web: 1 } });
  await reconcileFor(sim, MINUTE);
  const node = await one(sim, 'web');
  await sim.acts.deployService(sim.cluster, {
    name: 'db',
    replicas: 1,
    localData: ['pgdata'],
    constraints: ON_WEB,
  });
  await reconcileFor(sim, MINUTE);
  const said = await runAdvice(told(sim), ON_SERVER.listVolumes(), (line) => typeOnNode(sim, node, line));
  expect(said).toContain('pgdata');
});

describe('manager remediation', () => {
  it('is not needed for a demoted manager whose vote is required', async () => {
    const sim = await aCluster({ managers: 3, workers: {} });
    const [first, second] = (await sim.world()).swarm?.members.filter(({ manager }) => !manager?.leader) ?? [];
    await sim.acts.cutOff(sim.cluster, second?.hostname as MachineId);
    // The others notice it after a second, and until then Docker lets another one go.
    await sim.clock.step(950);
    await typeDocker(sim, REMEDIATION_COMMANDS.demote(sim.cluster, first?.hostname ?? ''));
    await reconcileFor(sim, MINUTE);
    expect(sim.status().status.holds).toMatchObject([{ reason: 'MembershipUnsettled' }]);
    expect(told(sim)).not.toContain('node promote');
    await reconcileFor(sim, 10 * MINUTE);
    await expectConverged(sim, 3, 0);
    expect(await namesOf(sim)).toContain(first?.hostname);
  });

  it('gives a swarm without a controller its third manager', async () => {
    const sim = await aCluster({ managers: 1, workers: { web: 2 } });
    const [second = '', third = ''] = await namesOf(sim, 'web');
    async function quorumFinding() {
      await sim.clock.step(5_000);
      const { swarm } = await sim.world();
      return swarm && checkMembers(swarm).find(({ check }) => check === 'quorum');
    }
    await typeDocker(sim, REMEDIATION_COMMANDS.promote(sim.cluster, second));
    const advice = (await quorumFinding())?.remediations?.[0]?.command?.replace('NAME', sim.cluster) ?? '';
    await runAdvice(advice, REMEDIATION_COMMANDS.promote(sim.cluster, third), (line) => typeDocker(sim, line));
    expect(await quorumFinding()).toMatchObject({ level: 'ok' });
  });

  it('unblocks membership changes when an unmanaged manager is demoted', async () => {
    const sim = await aCluster({ managers: 3 });
    await sim.acts.joinByHand(sim.cluster, 'laptop');
    await sim.clock.step(5_000);
    await typeDocker(sim, REMEDIATION_COMMANDS.promote(sim.cluster, 'laptop'));
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.demote(sim.cluster, 'laptop'));
  });

  it('unblocks membership changes when a CA rotation stops waiting for a permanently lost node', async () => {
    const sim = await aCluster({ workers: { web: 2 } });
    const gone = await one(sim, 'web');
    await sim.acts.freeze(sim.cluster, gone);
    await sim.clock.step(MINUTE);
    await sim.acts.rotateRoot(sim.cluster);
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.removeMember(sim.cluster, gone));
  });

  it('reports an expiring root certificate, and renews it', async () => {
    const sim = createSimulatedController(1, { over: withOldRoot });
    sim.declare({ managers: 3 });
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.rotateRoot(sim.cluster));
    expect(sim.status().status.phase).toBe('Ready');
  });

  it('restores all managers when one that lost its membership leaves the swarm', async () => {
    const sim = await aCluster({ managers: 3 });
    const lost = (await sim.world()).swarm?.members.find(({ manager }) => !manager?.leader)?.hostname as MachineId;
    await sim.acts.freeze(sim.cluster, lost);
    await sim.clock.step(MINUTE);
    for (const cure of [
      REMEDIATION_COMMANDS.demote(sim.cluster, lost),
      REMEDIATION_COMMANDS.removeMember(sim.cluster, lost),
    ]) {
      await typeDocker(sim, cure);
      await sim.clock.step(5_000);
    }
    await sim.acts.thaw(sim.cluster, lost);
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.leave(lost, 'simulated'));
    expect(sim.status().status.phase).toBe('Ready');
  });

  it('reports autolock, with commands to get the key and to disable autolock', async () => {
    const sim = await aCluster({ managers: 3 });
    await sim.acts.autolock(sim.cluster, true);
    await reconcileFor(sim, 5_000);
    expect(
      await runAdvice(told(sim), REMEDIATION_COMMANDS.showUnlockKey(sim.cluster), (line) => typeDocker(sim, line)),
    ).toContain('SWMKEY');
    await applyRemediation(sim, REMEDIATION_COMMANDS.disableAutolock(sim.cluster));
  });

  it('restores all managers when a locked one is unlocked', async () => {
    const sim = await aCluster({ managers: 3 });
    const locked = await one(sim, 'managers');
    await sim.acts.autolock(sim.cluster, true);
    await sim.acts.lock(sim.cluster, locked);
    await reconcileFor(sim, MINUTE);
    await applyRemediation(sim, REMEDIATION_COMMANDS.unlock(locked, 'simulated'));
  });
});
