import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { NetworkView, TrackedFault } from '../../../src/model/network/watch.ts';
import type { Observed } from '../../../src/model/observed.ts';
import type { Plan } from '../../../src/model/plan.ts';
import { anInfrastructure, START } from '../planner/builders.ts';
import { aSituation, FACTS, type Situation, seen } from '../planner/worlds.ts';

/** Faults of networks as the planner gets them. */

export const [M1, W1, W2] = ['demo-managers-0001', 'demo-web-0001', 'demo-web-0002'] as const;
export const nodeOf = (machine: string): NodeId => `n-${machine}` as NodeId;

/** A manager and two workers, on servers that are reached by ssh. */
export function threeServers(spec: object = {}): Situation {
  const machines = [M1, W1, W2].map((name) => ({ name, ssh: name, pool: name === M1 ? 'managers' : 'web' }));
  const overrides = {
    managers: 1,
    workers: { web: 2 },
    spec: { provider: 'hosts', hosts: { machines }, ...spec },
  } as const;
  const at = aSituation({ managers: 1, web: 2 }, overrides);
  const hash = at.declared.kind === 'document' ? (at.declared.desired.pools[0]?.machineHash ?? '') : '';
  return { ...at, machines: at.machines.map((machine) => ({ ...machine, hash })) };
}

/** It has lasted for a minute. */
export const aFault = (
  kind: TrackedFault['kind'],
  on: readonly string[],
  over: Partial<TrackedFault> = {},
): TrackedFault => ({
  kind,
  key: [kind, ...on].join(' '),
  servers: on.map(nodeOf),
  saw: `${kind} on ${on.join(', ')}`,
  effect: '',
  since: START - 60_000,
  looks: 3,
  ...over,
});

/** One look has shown it. */
export const YOUNG = { since: START, looks: 1 } as const;

export const lostName = (name: string, over: Partial<TrackedFault> = {}): TrackedFault =>
  aFault('NameLost', [W1], { key: `NameLost ${name}`, service: { id: `service-${name}`, name }, ...over });

/** All servers were asked, unless `network` says otherwise. */
export function seenWith(at: Situation, network: Partial<NetworkView>): Observed {
  const view = { asked: at.machines.map(({ id }) => id), faults: [], ...network };
  return seen(at, { infrastructure: { ok: true, value: anInfrastructure(at.machines, { network: view }) } });
}

export const planWith = (at: Situation, network: Partial<NetworkView>): Plan =>
  planCluster(at.declared, seenWith(at, network), FACTS);
