import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Machine } from '../../../model/observed.ts';
import type { ClusterRef } from '../../refs.ts';
import { currentOutputsOf } from '../cloudformation/stack-status.ts';
import { elementsAt, type SignedCalls, textAt } from '../launcher/signed-call.ts';
import { poolStack } from '../names.ts';
import { callAws, nullIf } from '../problems.ts';
import type { Sweep } from '../sweeps.ts';
import { balancerOf, groupsOf, portOf, targetsIn } from './view.ts';

/** A routine reconciliation, about every minute, reads again. So does every few seconds one that has found a fault. */
const MAX_AGE_MS = { healthy: 45_000, unhealthy: 5_000 } as const;
const READ_TIMEOUT_MS = 10_000;
/** `initial`: the first checks of a new target have not finished. `unavailable`: checks are disabled. */
const USABLE = /^(healthy|initial|unavailable)$/;

/** Whether a node of the load balancer's target pools is in the swarm, and so has the routing mesh. */
export function hasTargetNode(ref: ClusterRef, sweep: Sweep, machines: readonly Machine[]): boolean {
  const groups = groupsOf(ref, sweep).flatMap(({ group, isTarget }) => (isTarget ? group.name : []));
  return machines.some(
    ({ pool, engine }) => groups.includes(poolStack(ref.cluster, pool)) && engine?.swarm === 'active',
  );
}

/** Returns a function that lists the load balancer's ports without a healthy target. */
export function createTargetHealthReader(calls: SignedCalls, clock: Clock) {
  const cache = new Map<
    ClusterName,
    { readonly key: string; readonly until: number; readonly ports: readonly number[] | null }
  >();

  async function read(targetGroups: ReadonlyMap<string, string>, signal: AbortSignal): Promise<readonly number[]> {
    const ports: number[] = [];
    for (const [name, TargetGroupArn] of targetGroups) {
      const response = await calls
        .query('elasticloadbalancing', 'DescribeTargetHealth', { TargetGroupArn }, signal)
        .catch(nullIf('TargetGroupNotFound'));
      if (response === null) {
        ports.push(portOf(name));
        continue;
      }
      const [list] = elementsAt(response, 'DescribeTargetHealthResult', 'TargetHealthDescriptions');
      if (!list) throw new Error('the response has no TargetHealthDescriptions');
      const isUsable = list.children.some((target) => USABLE.test(textAt(target, 'TargetHealth', 'State') ?? ''));
      if (!isUsable) ports.push(portOf(name));
    }
    return ports;
  }

  return async (ref: ClusterRef, sweep: Sweep, signal: AbortSignal): Promise<readonly number[]> => {
    const targetGroups = targetsIn(currentOutputsOf(balancerOf(ref, sweep) ?? undefined) ?? {});
    const key = [...targetGroups.values()].join();
    let cached = cache.get(ref.cluster);
    if (cached?.key !== key || cached.until <= clock.monotonic()) {
      const result = await callAws('the load balancer', signal, () =>
        withTimeout(clock, READ_TIMEOUT_MS, signal, (inner) => read(targetGroups, inner)),
      );
      const ports = result.ok ? result.value : null;
      cached = { key, ports, until: clock.monotonic() + (ports?.length ? MAX_AGE_MS.unhealthy : MAX_AGE_MS.healthy) };
      cache.set(ref.cluster, cached);
    }
    // Without the permission, only a load balancer whose pools have no instance is known to have no target.
    const isEmpty = groupsOf(ref, sweep).every(({ group, isTarget }) => !isTarget || group.instances.length === 0);
    return (cached.ports ?? (isEmpty ? [...targetGroups.keys()].map(portOf) : [])).toSorted((a, b) => a - b);
  };
}
