import { type Node, nodesOf } from '../../../src/controller/plan/nodes.ts';
import { type PoolSnapshot, poolSnapshotsOf } from '../../../src/controller/plan/rollout/pool-snapshots.ts';
import {
  type LiveSituation,
  type Situation as PlannersView,
  situationOf,
} from '../../../src/controller/plan/situation.ts';
import type { Desired } from '../../../src/model/desired.ts';
import { anInfrastructure, START } from './builders.ts';
import { FACTS, type Situation, withMachine } from './worlds.ts';

/** A situation as a rollout sees it, for tests of its parts. */

export const nodesIn = (at: Situation): readonly Node[] =>
  nodesOf(anInfrastructure(at.machines), at.swarm, desiredIn(at).pools);

function desiredIn({ declared }: Situation): Desired {
  if (declared.kind !== 'document') throw new Error('no document');
  return declared.desired;
}

/** The situation that the parts of the planner get. `over`: the fields that the test is about. */
export function plannersView(at: Situation, over: Partial<PlannersView> = {}): LiveSituation {
  const { desired, record, infrastructure, swarm } = {
    ...{ desired: desiredIn(at), record: at.record, infrastructure: anInfrastructure(at.machines), swarm: at.swarm },
    ...over,
  };
  const seen = { swarm: { ok: true, value: swarm }, now: START } as const;
  return { ...situationOf(desired, record, infrastructure, seen, FACTS, true), ...over } as LiveSituation;
}

/** @param nodes further nodes of the test; a node is recognised by being the same object */
export function poolsIn(at: Situation, nodes = nodesIn(at)): readonly PoolSnapshot[] {
  return poolSnapshotsOf(plannersView(at), nodes);
}

export function poolIn(at: Situation, name: string): PoolSnapshot {
  const found = poolsIn(at).find((p) => p.pool.name === name);
  if (!found) throw new Error(`no pool ${name}`);
  return found;
}

/** These machines were made from another spec. */
export const outdatedIn = (at: Situation, ...ids: readonly string[]): Situation =>
  ids.reduce((next, id) => withMachine(next, id, { hash: 'v1:old' }), at);
