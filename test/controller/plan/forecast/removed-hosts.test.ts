import { expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import type { ClusterSpec } from '../../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import { describeStep } from '../../../../src/model/step.ts';
import type { SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../../../support/planner/builders.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};

/**
 * What is done about hosts whose lines are gone from the document, or stand in other pools (`moved`) now. `joined` has
 * just come in.
 */
function forecastTo(
  spec: ClusterSpec,
  gone: readonly string[],
  moved: Readonly<Record<string, string>> = {},
  joined = '',
): readonly (readonly string[])[] {
  const before = expand(aHostsSpec(), SOURCE);
  const seen = hostsSeen(before.spec, ['m1', 'm2', 'm3', 'w1', 'w2']);
  const record = adoptedRecord(before, (seen.swarm.ok && seen.swarm.value) as SwarmView, FACTS, START);
  const labelled = withLabels(seen, labellingSteps(before, seen));
  const infrastructure = seen.infrastructure.ok && seen.infrastructure.value;
  if (!infrastructure) throw new Error('no look');
  const machines = infrastructure.machines.map((m) =>
    gone.includes(m.id)
      ? { ...m, leaving: { cause: 'undeclared', at: null } as const }
      : { ...m, pool: moved[m.id] ?? m.pool },
  );
  const swarm = (labelled.swarm.ok && labelled.swarm.value) as SwarmView;
  const members = swarm.members.map((m) =>
    m.hostname === joined ? { ...m, labels: {}, availability: 'pause' as const } : m,
  );
  const world: Observed = {
    ...labelled,
    swarm: { ok: true, value: { ...swarm, members } },
    record: { ok: true, value: record },
    infrastructure: { ok: true, value: { ...infrastructure, machines } },
  };
  const { batches } = makeForecast({ kind: 'document', desired: expand(spec, SOURCE) }, world, FACTS);
  const steps = batches.map((batch) => batch.filter(({ kind }) => kind !== 'write-record').map(describeStep));
  return steps.filter((batch) => batch.length > 0);
}

it('a worker whose host entry was replaced is removed once the new host is available', () => {
  expect(forecastTo(aHostsSpec({ lines: ['w1', 'w3'] }), ['w2'])).toEqual([
    ['add w3 to pool web'],
    ['join w3 to the swarm as a worker'],
    ['set w3 to Active, with its labels'],
    ['drain w2'],
    ['take w2 out of service'],
    ['remove swarm node w2'],
  ]);
});

it('a worker is removed without replacement when its host entry is deleted and the count is reduced', () => {
  expect(forecastTo(aHostsSpec({ web: 1, lines: ['w1'] }), ['w2'])).toEqual([
    ['drain w2'],
    ['take w2 out of service'],
    ['remove swarm node w2'],
  ]);
});

it('a host that had just joined when its entry was deleted leaves no member behind', () => {
  expect(forecastTo(aHostsSpec({ web: 1, lines: ['w1'] }), ['w2'], {}, 'w2').at(-1)).toEqual(['remove swarm node w2']);
});

it('a manager whose host entry was replaced stays in Raft until its replacement is in Raft', () => {
  const spec = aHostsSpec();
  const machines = spec.spec.hosts?.machines.map((line) => (line.name === 'm3' ? { ...line, name: 'm4' } : line)) ?? [];
  const hosts = { ...spec.spec.hosts, machines } as ClusterSpec['spec']['hosts'];
  const steps = forecastTo({ ...spec, spec: { ...spec.spec, hosts } }, ['m3']).flat();
  const at = (step: string): number => steps.indexOf(step);
  expect(at('add m4 to pool managers')).toBe(0);
  expect(at('promote m4')).toBeLessThan(at('demote m3'));
  expect(at('demote m3')).toBeLessThan(at('drain m3'));
  expect(steps.slice(-2)).toEqual(['take m3 out of service', 'remove swarm node m3']);
});

it('when two hosts swap roles, the worker is promoted in place, and then the manager is demoted', () => {
  const moved: Readonly<Record<string, string>> = { m3: 'web', w2: 'managers' };
  const spec = aHostsSpec();
  const machines = spec.spec.hosts?.machines.map((line) => ({ ...line, pool: moved[line.name] ?? line.pool }));
  const hosts = { ...spec.spec.hosts, machines } as ClusterSpec['spec']['hosts'];
  expect(forecastTo({ ...spec, spec: { ...spec.spec, hosts } }, [], moved)).toEqual([
    ['promote w2', 'set m3 to Active, with its labels'],
    ['demote m3', 'set w2 to Active, with its labels'],
  ]);
});
