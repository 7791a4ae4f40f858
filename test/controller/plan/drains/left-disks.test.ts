import { describe, expect, it } from 'vitest';
import { planLeftDisks } from '../../../../src/controller/plan/drains/local-data.ts';
import type { Situation } from '../../../../src/controller/plan/situation.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { LeftDisk } from '../../../../src/model/observed.ts';
import { anInfrastructure, aService, aSwarm } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation } from '../../../support/planner/worlds.ts';

const cluster = aSituation({ managers: 1 }, { workers: { web: 0, scratch: { count: 0, localData: 'Discard' } } });
const services = [
  aService('db', { localData: ['rows'] }),
  aService('cache', { localData: ['pages'], labels: { 'skep.data': 'discard' } }),
];
const volume = (name: string) => [{ kind: 'volume', name }] as const;

function stepsFor(over: Partial<LeftDisk>, situation: Partial<Situation> = {}) {
  const disk: LeftDisk = { machine: 'gone' as MachineId, pool: 'web', volume: 'gone-disk', localData: [], ...over };
  const infrastructure = anInfrastructure(cluster.machines, { leftDisks: [disk] });
  return planLeftDisks(plannersView(cluster, { infrastructure, swarm: aSwarm({ services }), ...situation }));
}

describe('the disk of a manually removed machine', () => {
  it.each<[string, Partial<LeftDisk>]>([
    ['it is empty', {}],
    ['its only volume is stored elsewhere', { localData: [{ kind: 'free', name: 'rows' }] }],
    ['its data belongs to a service that discards it', { localData: volume('pages') }],
    ['its pool discards local data', { pool: 'scratch', localData: volume('rows') }],
  ])('is deleted when %s', (_, disk) =>
    expect(stepsFor(disk)).toMatchObject([{ kind: 'remove-machine', machine: 'gone' }]),
  );

  it.each<[string, Partial<LeftDisk>]>([
    ['it has the volume of a service', { localData: volume('rows') }],
    ['it has a volume that no service uses now', { localData: volume('old') }],
    ['it has a container with the name of a discarded volume', { localData: [{ kind: 'container', name: 'pages' }] }],
    ['its contents are unknown', { localData: null }],
    ['its pool is no longer declared', { pool: 'old', localData: volume('rows') }],
    ['it is still in use', { isUsed: true }],
  ])('is retained when %s', (_, disk) => expect(stepsFor(disk)).toEqual([]));

  it('is retained while the swarm is unreachable, because it may hold the swarm state', () => {
    expect(stepsFor({}, { swarm: null })).toEqual([]);
  });
});
