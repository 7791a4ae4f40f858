import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import { addressDigestOf } from '../../../../src/model/data/move.ts';
import { packCopies } from '../../../../src/model/data/volumes.ts';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import { aDesired, aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';
import {
  BACKUPS,
  decide,
  MINUTE,
  VOLUME,
  W1,
  W2,
  withDatabase,
  withMove,
  withRecord,
  withSwarm,
} from '../moves/move-world.ts';

/** Nodes that fail or change around the moves of a rollout, in single decisions. */

const M1 = 'demo-managers-0001';
const SPEC = { ...BACKUPS, rollout: { moveData: true }, stacks: [{ name: 'shop', compose: ['shop.yaml'] }] };
const SETTLED = { startedAt: 0, state: 'well', since: 0, weak: [] } as const;
const OUTDATED = { hash: 'v1:old' };

/** The database publishes a port. The first worker is outdated, and the second is its replacement. */
function aRollout(dataNode: string, rollout: Partial<Situation['record']['rollout']> = {}): Situation {
  const record = { rollout: { ...SETTLED, ...rollout } };
  const world = aSituation({ managers: 1, web: 2 }, { workers: { web: 1 }, spec: SPEC }, record);
  return withMachine(withDatabase(world, dataNode, { ports: ['80/tcp'] }), W1, OUTDATED);
}

describe('the hold for the address of a source', () => {
  const hash = aDesired().pools[0].machineHash;
  const moves = [{ volumes: ['rows'], from: W1, to: W2, hash, at: START, retriedAt: 0, cancellations: 0 }];
  const isHeld = (world: Situation) => decide(world).holds.some(({ ask }) => ask === 'confirm-change');

  it('outlasts a reboot, but not the failure of the machine', () => {
    const down = withMachine(withMember(aRollout(W2, { moves }), W1, { state: 'down' }), W1, { engine: null });
    expect([down, withMachine(down, W1, { unhealthy: true })].map(isHeld)).toEqual([true, false]);
  });

  it("follows an operator's move during the rollout, also after a later move, but not one from before", () => {
    const { next } = decide(withMove(aRollout(W2), { phase: 'start', isWhole: true }));
    const afterOther = withMove(next, { phase: 'over', service: 'other', from: '', why: 'service other not found' });
    expect([afterOther, withMove(aRollout(W2), { phase: 'over' })].map(isHeld)).toEqual([true, false]);
  });

  it('stays if a change of the spec outdates another node with data', () => {
    const manager = { ...OUTDATED, localData: [{ kind: 'volume', name: 'uploads' }] } as const;
    const worlds = [START + 1, START].map((startedAt) => withMachine(aRollout(W2, { moves, startedAt }), M1, manager));
    expect(worlds.map(isHeld)).toEqual([true, false]);
  });

  it('needs another confirmation after another move', () => {
    const change = addressDigestOf({ from: W1 });
    const intent = { id: 'id', kind: 'confirm-change', change, by: 'ada', reason: null, until: null } as const;
    const confirmedAt = (at: number) => withRecord(aRollout(W2, { moves }), { intents: [{ ...intent, at }] });
    expect([START - 1, START + 1].map(confirmedAt).map(isHeld)).toEqual([true, false]);
  });
});

it('a destination that is ready but silent holds the rollout after its startup timeout', () => {
  const holdsAt = (minutes: number) =>
    decide(withMachine(aRollout(W1), W2, { engine: null, createdAt: START - minutes * MINUTE })).holds;
  expect([9, 10].map(holdsAt)).toMatchObject([[], [{ reason: 'ReplacementHeld', why: expect.stringContaining(W2) }]]);
});

it('a backup that is always due delays a move only once', () => {
  const world = withMachine(aRollout(W1), W2, { createdAt: START - 60 * MINUTE });
  const nextWorkAfter = (minutes: number) => {
    const labels = { 'skep.backup.every': '5m' };
    const { backups } = decide(withDatabase(world, W1, { labels }, { triedAt: START - minutes * MINUTE })).record;
    return backups?.operation?.kind ?? backups?.move?.phase;
  };
  expect([61, 59].map(nextWorkAfter)).toEqual(['backup', 'copy']);
});

it('a pool that exceeds its count is held, although the source of an earlier pool waits for its turn', () => {
  const declared = { workers: { web: 1, db: 1 }, spec: SPEC };
  let world = withDatabase(aSituation({ managers: 1, web: 1, db: 2 }, declared, { rollout: SETTLED }), W1);
  for (const name of ['demo-db-0001', 'demo-db-0002']) {
    const { constraints, labels } = pinToNode(name);
    const unsaved = { ...labels, [STACK_LABEL]: 'shop', 'skep.backup': 'none' };
    world = withSwarm(withMachine(world, name, { localData: [{ kind: 'volume', name }] }), {
      services: [...world.swarm.services, aService(name, { localData: [name], constraints, labels: unsaved })],
      tasks: [...world.swarm.tasks, aTask(name, `n-${name}`)],
    });
  }
  const { holds } = decide({ ...world, machines: world.machines.map((machine) => ({ ...machine, ...OUTDATED })) });
  expect(holds[0]?.why).toContain('pool db already exceeds its count');
});

it('an outdated manager is not demoted while its only successor is being terminated', () => {
  const old = 'demo-managers-0002';
  const cluster = aSituation({ managers: 2 }, { managers: 1, spec: SPEC }, { rollout: SETTLED });
  const world = withMachine(withDatabase(cluster, M1), old, OUTDATED);
  const { steps, holds } = decide(withMachine(world, M1, { leaving: { cause: 'terminating', at: null } }));
  expect([steps, holds]).toMatchObject([[], [{ reason: 'LocalDataHeld', machine: M1 }]]);
  expect(decide(world).steps).toMatchObject([{ kind: 'demote', hostname: old }]);
});

it('a canceled move whose source has failed holds its service only until that is restored elsewhere', () => {
  const canceled = { phase: 'over', why: 'aborted', replicas: 2, stoppedAt: START, finalVersion: 1 } as const;
  const isHeld = (dataNode: string) => {
    const world = withMove(aRollout(dataNode), { ...canceled, copied: { id: 'final', bytes: 1 } });
    return decide(withMember(world, W1, { state: 'down' })).holds.some(({ why }) => why.includes('snapshot final'));
  };
  expect([W1, W2].map(isHeld)).toEqual([true, false]);
});

it('the source of a verified move points to its service while the destination is down', () => {
  const data = packCopies([
    { source: 'rows', users: ['shop_db'], disk: { node: W1 }, mark: 'emptied' },
    { source: 'rows', users: ['shop_db'], disk: { node: W2 } },
  ]);
  const world = withMachine(withRecord(aRollout(W2), { data }), W1, { localData: [VOLUME] });
  const { holds } = decide(withMachine(withMember(world, W2, { state: 'down' }), W2, { engine: null }));
  expect(holds.find(({ machine }) => machine === W1)?.nextSteps?.[0]?.command).toBe(SKEP.explain('demo', 'shop_db'));
});
