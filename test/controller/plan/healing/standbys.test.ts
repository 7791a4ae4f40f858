import { expect, it } from 'vitest';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { ClusterSpec } from '../../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import type { SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../../../support/planner/builders.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};
const HEALTH = '  health: {unhealthyAfter: 1m, maxUnhealthy: 100%}';

/** `down` workers are silent and have been Down for two minutes. */
function plan(spec: ClusterSpec, down: readonly string[], benched: readonly string[] = []) {
  const desired = expand(spec, SOURCE);
  const seen = hostsSeen(spec, ['m1', 'm2', 'm3', 'w1', 'w2']);
  const swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  const infrastructure = seen.infrastructure.ok && seen.infrastructure.value;
  if (!infrastructure) throw new Error('no look');
  const record = adoptedRecord(desired, swarm, FACTS, START);
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const members = ((labelled.swarm.ok && labelled.swarm.value) as SwarmView).members;
  const world: Observed = {
    ...seen,
    record: {
      ok: true,
      value: {
        ...record,
        health: down.map((machine) => ({
          kind: 'bad',
          machine: machine as MachineId,
          pool: 'web',
          at: START - 120_000,
        })),
      },
    },
    infrastructure: {
      ok: true,
      value: {
        ...infrastructure,
        machines: infrastructure.machines.map((m) => (down.includes(m.id) ? { ...m, engine: null } : m)),
        benched: benched as readonly MachineId[],
      },
    },
    swarm: {
      ok: true,
      value: { ...swarm, members: members.map((m) => (down.includes(m.hostname) ? { ...m, state: 'down' } : m)) },
    },
  };
  const { batch, holds } = planCluster({ kind: 'document', desired }, world, FACTS);
  return {
    steps: batch.flatMap((step) => {
      if (step.kind === 'grow-pool') return `take ${step.machines.map(({ id }) => id).join(' ')}`;
      return step.kind === 'remove-machine' ? `remove ${step.machine}` : [];
    }),
    holds: holds.map(({ reason, why }) => `${reason}: ${why}`),
  };
}

const noOther = (name: string): string =>
  `ReplacementHeld: the swarm reports the node as down and the engine of ${name} is unreachable, and no standby host is available for web`;

it('a standby host replaces a lost host', () => {
  expect(plan(aHostsSpec({ spares: ['s1'], more: HEALTH }), ['w1'])).toEqual({
    steps: ['take s1', 'remove w1'],
    holds: [],
  });
});

it('a host that may return is not removed while no standby is available', () => {
  expect(plan(aHostsSpec({ more: HEALTH }), ['w1'])).toEqual({ steps: [], holds: [noOther('w1')] });
});

it('only as many lost hosts are removed as there are standbys', () => {
  const { steps, holds } = plan(aHostsSpec({ spares: ['s1'], more: HEALTH }), ['w1', 'w2']);
  expect(steps).toEqual(['take s1', 'remove w1']);
  expect(holds).toEqual([noOther('w2')]);
});

it('a pool below its count takes the standby, but never an excluded host', () => {
  const spec = aHostsSpec({ web: 3, spares: ['s1'], more: HEALTH });
  expect(plan(spec, []).steps).toEqual(['take s1']);
  expect(plan(spec, [], ['s1']).steps).toEqual([]);
});

it('an excluded host does not count as a standby', () => {
  expect(plan(aHostsSpec({ spares: ['s1'], more: HEALTH }), ['w1'], ['s1'])).toEqual({
    steps: [],
    holds: [noOther('w1')],
  });
});

it('a standby that is needed to fill a vacancy does not cover another host', () => {
  expect(plan(aHostsSpec({ web: 3, spares: ['s1'], more: HEALTH }), ['w1'])).toEqual({
    steps: ['take s1'],
    holds: [noOther('w1')],
  });
});

it('one standby covers only one pool, even if it could serve any', () => {
  const one = aHostsSpec({ web: 1, lines: ['w1'], spares: ['w2', 's1'], more: HEALTH });
  const { workers, hosts } = one.spec;
  const machines = (hosts?.machines ?? []).map((line) => (line.name === 'w2' ? { ...line, pool: 'db' } : line));
  const pools = [...workers, ...workers.map((pool) => ({ ...pool, name: 'db' }))];
  const spec = { ...one, spec: { ...one.spec, workers: pools, ...(hosts && { hosts: { ...hosts, machines } }) } };
  expect(plan(spec, ['w1', 'w2'])).toEqual({
    steps: ['take s1', 'remove w1'],
    holds: [noOther('w2').replace(/web$/, 'db')],
  });
});

it('a pool with one host above its count loses only one of two lost hosts', () => {
  const { steps, holds } = plan(aHostsSpec({ web: 1, more: HEALTH }), ['w1', 'w2']);
  expect(steps).toEqual(['remove w1']);
  expect(holds).toEqual([noOther('w2')]);
});
