import { expect, it } from 'vitest';
import type { Survey } from '../../src/model/hosts/survey.ts';
import type { Member } from '../../src/model/swarm/swarm-view.ts';
import { adoptionBlockersOf, describeSwarm } from '../../src/spec-files/describe-swarm.ts';
import { aMember, aSwarm, asManager } from '../support/planner/builders.ts';
import { documentOf } from '../support/release/formats.ts';

const ssh = { user: null, identityFile: null, config: null, jump: null };

function survey(
  workers: Readonly<Record<string, Readonly<Record<string, string>>>>,
  over: Partial<Member> = {},
  managers = 1,
): Survey {
  const members = [
    ...Array.from({ length: managers }, (_, i) => aMember(`m${i + 1}`, { ...asManager(i === 0), ...over })),
    ...Object.entries(workers).map(([name, labels]) => aMember(name, { labels })),
  ];
  const hosts = members.map(({ id }) => ({ node: id, ssh: `deploy@${id}`, error: null, newKey: null }));
  const init = { addressPools: [], subnetSize: 0, dataPathPort: 0 };
  return { swarm: aSwarm({ members, init }), hosts, ssh, managedBy: null };
}

const poolsOf = (found: Survey) =>
  documentOf(describeSwarm('prod', found)).spec.workers.map(({ name, count, nodeLabels }) => ({
    name,
    count,
    nodeLabels,
  }));

it('workers with the same labels form a pool named after those labels', () => {
  expect(poolsOf(survey({ a: { tier: 'web' }, b: { tier: 'web' }, c: { tier: 'db', disk: 'ssd' }, d: {} }))).toEqual([
    { name: 'web', count: 2, nodeLabels: { tier: 'web' } },
    { name: 'db-ssd', count: 1, nodeLabels: { tier: 'db', disk: 'ssd' } },
    { name: 'workers', count: 1, nodeLabels: {} },
  ]);
});

it('pool names are derived from the words in labels, whatever other characters they contain', () => {
  const names = (labels: Readonly<Record<string, string>>) => poolsOf(survey({ a: labels })).map(({ name }) => name);
  expect(names({ 'com.Example.Rack': 'R7', tier: 'Web' })).toEqual(['r7-web']);
  expect(names({ 'com.example.gpu': '', ssd: 'true' })).toEqual(['gpu-ssd']);
  expect(names({ size: 't3.large' })).toEqual(['t3-large']);
  expect(names({ place: 'Köln, Haus 3, links hinten' })).toEqual(['workers']);
});

it('a label that is unique to its node does not create a pool', () => {
  const nodes = Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((name, i) => [name, { slot: String(i) }]));
  expect(poolsOf(survey(nodes))).toEqual([{ name: 'workers', count: 5, nodeLabels: {} }]);
});

it("the spec declares managers that run no tasks, and the swarm's Docker options", () => {
  const { spec } = documentOf(describeSwarm('prod', survey({ a: {} }, { availability: 'drain' })));
  expect(spec.managers.availability).toBe('Drain');
  expect(spec.swarm).toMatchObject({ addressPools: ['10.0.0.0/8'], subnetSize: 24, dataPathPort: 4789 });
  expect(spec).toMatchObject({ deletionPolicy: 'Retain', health: { replace: false } });
});

it('a swarm that no spec can express is refused, with a remediation', () => {
  const two = survey({ a: {} }, {}, 2);
  expect(adoptionBlockersOf(two)).toEqual([
    'the swarm has 2 managers, but skep supports 1, 3, 5 or 7: on a manager, run docker node demote m2, or docker node promote a',
  ]);
  const { swarm } = survey({ a: {}, b: {} });
  const members = swarm.members.map((m) => (m.id === 'b' ? { ...m, hostname: 'a' } : m));
  expect(adoptionBlockersOf({ ...two, swarm: { ...swarm, members } })[0]).toContain('2 nodes are called a');
});
