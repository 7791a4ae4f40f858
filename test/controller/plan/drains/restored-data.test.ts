import { expect, it } from 'vitest';
import { localDataHold } from '../../../../src/controller/plan/drains/local-data.ts';
import { withoutRestoredData } from '../../../../src/controller/plan/drains/restored-data.ts';
import type { VolumeCopy } from '../../../../src/model/data/volumes.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { aMachine, aMember, anInfrastructure, aSwarm } from '../../../support/planner/builders.ts';

const REMOVED = { leaving: { cause: 'undeclared', at: null } } as const;
const COPY: VolumeCopy = { source: 'pg', users: ['db'], disk: { node: 's1' } };
const RESTORED: VolumeCopy = { ...COPY, mark: 'superseded', wasRestored: true };

it.each<[string, boolean, Partial<Machine>, readonly VolumeCopy[]]>([
  ['no recorded data', false, REMOVED, []],
  ['restored data', false, REMOVED, [RESTORED]],
  ['data that was not restored', true, REMOVED, [COPY]],
  ['data whose service started empty elsewhere', true, REMOVED, [{ ...COPY, mark: 'superseded' }]],
  ['restored data and another volume', true, { ...REMOVED, localData: [{ kind: 'volume', name: 'mine' }] }, [RESTORED]],
  ['an unread disk and an entry in the spec', true, {}, [RESTORED]],
])('a dead server with %s is held: %s', (_, isHeld, over, copies) => {
  const member = aMember('s1', { state: 'down', labels: { 'skep.pool': 'managers' } });
  const swarm = aSwarm({ members: [member] });
  const observed = anInfrastructure([aMachine('s1', { engine: null, localData: null, ...over })]);
  const { machines } = withoutRestoredData(observed, swarm, copies);
  expect(machines.map((machine) => localDataHold('prod', { machine, member }, swarm, 'replace') !== null)).toEqual([
    isHeld,
  ]);
});
