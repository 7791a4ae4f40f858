import { expect, it } from 'vitest';
import {
  adoptedRecord,
  labellingSteps,
  membersInTransition,
  unlabellingSteps,
  withLabels,
} from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { PlanFacts } from '../../../../src/controller/plan/situation.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import type { Member, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../../../support/planner/builders.ts';

const FACTS: PlanFacts = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, silentSince: null },
};
const ALL = ['m1', 'm2', 'm3', 'w1', 'w2'];
const spec = aHostsSpec();
const desired = expand(spec, SOURCE);
const swarmOf = ({ swarm }: Observed): SwarmView => (swarm.ok && swarm.value) as SwarmView;

function adopted(seen: Observed, of = desired): Observed {
  const record = adoptedRecord(of, swarmOf(seen), { ...FACTS, term: 0 }, START);
  return { ...withLabels(seen, labellingSteps(of, seen)), record: { ok: true, value: record } };
}

function withMember(seen: Observed, name: string, over: Partial<Member>): Observed {
  const swarm = swarmOf(seen);
  const members = swarm.members.map((m) => (m.hostname === name ? { ...m, ...over } : m));
  return { ...seen, swarm: { ok: true, value: { ...swarm, members } } };
}

it('a swarm that was adopted is whole and as declared: nothing is to be done', () => {
  const { batch, holds, waits, asDeclared } = planCluster(
    { kind: 'document', desired },
    adopted(hostsSeen(spec, ALL)),
    FACTS,
  );
  expect({ batch, holds, waits, asDeclared }).toEqual({ batch: [], holds: [], waits: [], asDeclared: true });
});

it('a node that somebody paused stays paused: without its labels skep would take it for one that joins', () => {
  const seen = withMember(hostsSeen(spec, ALL), 'w1', { availability: 'pause' });
  expect(labellingSteps(desired, seen).map(({ hostname, availability }) => `${hostname} ${availability}`)).toContain(
    'w1 pause',
  );
  const { batch, drift } = planCluster({ kind: 'document', desired }, adopted(seen), FACTS);
  expect(batch).toEqual([]);
  expect(drift).toMatchObject([{ difference: 'availability is pause, set by hand' }]);
});

it('what was labelled for skep is taken off again, and people keep theirs', () => {
  const seen = withMember(hostsSeen(spec, ALL), 'w1', { labels: { disk: 'ssd' } });
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const w1 = swarmOf(labelled).members.find(({ hostname }) => hostname === 'w1');
  expect(w1?.labels).toEqual({
    disk: 'ssd',
    'skep.pool': 'web',
    'skep.zone': 'default',
    'skep.lifecycle': 'on-demand',
  });
  expect(swarmOf(withLabels(labelled, unlabellingSteps(swarmOf(labelled)))).members).toEqual(swarmOf(seen).members);
});

it('nodes in the middle of a drain of ours are told', () => {
  const seen = withMember(hostsSeen(spec, ALL), 'w1', { labels: { 'skep.intent': 'remove:1' } });
  expect(membersInTransition(swarmOf(seen))).toEqual(['w1']);
});

it('a node that went down while skep drained it keeps nobody from taking the swarm back, and takes tasks again', () => {
  const labels = { 'skep.intent': 'replace:1' };
  const swarm = swarmOf(withMember(hostsSeen(spec, ALL), 'w1', { labels, state: 'down', availability: 'drain' }));
  expect(membersInTransition(swarm)).toEqual([]);
  expect(unlabellingSteps(swarm)).toMatchObject([{ hostname: 'w1', availability: 'active', labels: {} }]);
});
