import { describe, expect, it } from 'vitest';
import type { LiveSituation } from '../../../../../src/controller/plan/situation.ts';
import { firstHealthProblem } from '../../../../../src/controller/plan/stacks/health/health.ts';
import type { StackDeclaration } from '../../../../../src/model/cluster-spec/stacks-schema.ts';
import { sentenceOf } from '../../../../../src/model/diagnosis.ts';
import type { Machine } from '../../../../../src/model/observed.ts';
import type { Member } from '../../../../../src/model/swarm/swarm-view.ts';
import {
  aMachine,
  aMember,
  anInfrastructure,
  aRecord,
  aService,
  aSwarm,
  START,
} from '../../../../support/planner/builders.ts';

const GOOD = { since: 0, good: { id: 'a', at: 0, bytes: 1 } };

function problemOf(
  member: Partial<Member>,
  services = {},
  machines: readonly Machine[] = [aMachine('w1')],
): string | null {
  const db = aService('db', { replicas: 1, labels: { 'skep.home': 'w1' } });
  const swarm = aSwarm({ members: [aMember('w1', member)], services: [db], tasks: [] });
  const situation = {
    swarm,
    now: START,
    copies: [] as LiveSituation['copies'],
    infrastructure: anInfrastructure(machines),
    record: aRecord({ backups: { services } }),
  } as LiveSituation;
  const problem = firstHealthProblem([db], 0, { declared: {} as StackDeclaration, situation });
  return problem && sentenceOf(problem);
}

describe('a service that waits for the node with its data', () => {
  it('gets no advice for a lost node while the node is only drained', () =>
    expect(problemOf({ availability: 'drain' }, { db: GOOD })).toBe(
      'db has 0 of 1 tasks running (it waits for w1, where its data is, to accept tasks again)',
    ));

  it.each([
    [{ db: GOOD }, 'restore the backup'],
    [{}, 'start with an empty volume'],
  ])('is not advised to bring back a machine that no longer exists', (services, advice) =>
    expect(problemOf({ state: 'down' }, services, [])).toContain(
      `its data is); because w1 no longer exists, ${advice}`,
    ),
  );

  it.each([
    ['stopped', /its data is; that instance is only stopped\)$/],
    ['unknown', /its data is\); first check in EC2 whether that instance is only stopped; if that node is permanently/],
  ] as const)('is not given up while its EC2 instance is %s', (state, advice) =>
    expect(problemOf({ state: 'down' }, {}, [aMachine('w1', { instance: { state } })])).toMatch(advice),
  );

  it.each([
    [
      'has a backup',
      { db: GOOD },
      /lost, restore the backup of 1970-01-01 00:00:00 UTC: skep restore demo --lost-node w1 \(later writes are lost\)$/,
    ],
    [
      'may have one of an earlier swarm',
      { db: { since: 0 } },
      /skep backups demo db; without one, start with an empty/,
    ],
    ['is not backed up', {}, /lost, start with an empty volume/],
  ])('gets the advice for a service that %s, once the node is down', (_, services, advice) =>
    expect(problemOf({ state: 'down' }, services)).toMatch(advice),
  );
});
