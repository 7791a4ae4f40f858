import { ok } from '../../../../src/base/result.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { ServiceBackupRecord } from '../../../../src/model/data/backups.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { FACTS, type Situation, seen, withMachine } from '../../../support/planner/worlds.ts';

/** Single decisions of the planner about a service with one volume. */

export const [W1, W2] = ['demo-web-0001', 'demo-web-0002'] as const;
export const MINUTE = 60_000;
export const BACKUPS = { backups: { to: 'rest:http://store/', env: 'backup.env' } };
export const VOLUME = { kind: 'volume', name: 'rows' } as const;
const IDLE = { helper: ok(null), repositoryError: null };

export const withRecord = (world: Situation, change: Partial<ClusterRecord>): Situation => ({
  ...world,
  record: { ...world.record, ...change },
});

export const withSwarm = (world: Situation, change: Partial<Situation['swarm']>): Situation => ({
  ...world,
  swarm: { ...world.swarm, ...change },
});

/** `shop_db` runs on this node, is pinned to it, and was backed up from it. */
export function withDatabase(
  world: Situation,
  node: string,
  over: Partial<ServiceView> = {},
  entry: Partial<ServiceBackupRecord> = {},
): Situation {
  const { constraints, labels } = pinToNode(node);
  const service = aService('shop_db', {
    image: 'db:1',
    localData: ['rows'],
    constraints,
    ...over,
    labels: { ...labels, [STACK_LABEL]: 'shop', 'skep.backup': 'files', ...over.labels },
  });
  const good = { id: 'good', at: START, bytes: 1e9, node };
  const backedUp = {
    since: 0,
    swarm: world.swarm.id,
    scheduledAt: START,
    good,
    proof: { at: START, of: 'files', count: 1 },
  } as const;
  return withRecord(
    withSwarm(withMachine(world, node, { localData: [VOLUME] }), {
      services: [service],
      tasks: [aTask('shop_db', `n-${node}`)],
    }),
    { backups: { services: { shop_db: { ...backedUp, ...entry } } } },
  );
}

/** A move from the first to the second worker, in its last round of copying. */
export function withMove(world: Situation, over: Partial<Move> = {}): Situation {
  const times = { asked: START, since: START, roundAt: START, limitMs: MINUTE };
  const move: Move = {
    service: 'shop_db',
    from: W1,
    to: W2,
    sources: ['rows'],
    replicas: 1,
    phase: 'bring',
    rounds: 1,
    failures: 0,
    ...times,
    ...over,
  };
  const act = {
    kind: 'restore',
    way: 'files',
    backup: 'b',
    bytes: 1,
    sources: ['rows'],
    mark: '_before',
    isOfMove: true,
  } as const;
  const work = { id: 'round', machine: W2 as never, service: 'shop_db', act, at: START };
  return withRecord(world, {
    backups: { services: {}, ...world.record.backups, move, ...(move.phase !== 'over' && { work }) },
  });
}

/** The observation that this round has succeeded. */
export const COPIED = { ...IDLE, helper: ok({ id: 'round', result: { problem: null } }) };

/** The plan, and the world with the record that it writes. */
export function decide(world: Situation, over: Partial<Observed> = {}) {
  const plan = planCluster(world.declared, seen(world, { data: IDLE, ...over }), { ...FACTS, writer: '0.12' });
  const record = plan.batch.find((step) => step.kind === 'write-record')?.next ?? world.record;
  const steps = plan.batch.filter(({ kind }) => kind !== 'write-record');
  return { ...plan, steps, record, next: { ...world, record } };
}
