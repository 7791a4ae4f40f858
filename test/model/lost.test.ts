import { expect, it } from 'vitest';
import { lostManagersIn } from '../../src/model/hosts/lost.ts';
import type { MachineId, SwarmId } from '../../src/model/ids.ts';
import type { ClusterRecord } from '../../src/model/record.ts';
import type { Recovery } from '../../src/model/recovery.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';
import { aRecord, aSpec } from '../support/planner/builders.ts';

const SWARM = 'swarm1' as SwarmId;
const [M1, M2] = ['m1' as MachineId, 'm2' as MachineId];
const ABOUT = { swarmId: SWARM, removes: [M2] };
const M2_LOST = [{ machine: M2, swarm: SWARM }];

const lost = (over: Partial<ClusterRecord>, ...words: readonly Recovery[]) =>
  lostManagersIn(
    aRecord({
      spec: aHostsSpec(),
      intents: words.map((recovery, i) => ({
        ...{ id: `i${i}`, kind: 'recover', by: 'ann', at: i, reason: null, until: null },
        recovery,
      })),
      ...over,
    }),
  );

it('a manager counts as lost once the recovery without it has started, and not before', () => {
  const intent = { how: 'survivor', survivor: M1, ...ABOUT } as const;
  expect(lost({}, intent)).toEqual([]);
  expect(lost({}, { ...intent, isBegun: true })).toEqual(M2_LOST);
  expect(lost({ lost: M2_LOST })).toEqual(M2_LOST);
});

it('the managers of a swarm that was abandoned for a new one count as lost', () => {
  const intent = { how: 'start-over', ...ABOUT } as const;
  expect(lost({}, intent)).toEqual([]);
  expect(lost({ givenUp: [SWARM] }, intent)).toEqual(M2_LOST);
});

it('the survivor of the current recovery does not count as lost', () =>
  expect(lost({ lost: M2_LOST }, { how: 'survivor', survivor: M2, ...ABOUT, removes: [M1] })).toEqual([]));

it('managers are not tracked as lost on providers that remove their machines', () =>
  expect(lost({ spec: aSpec(), lost: M2_LOST })).toEqual([]));
