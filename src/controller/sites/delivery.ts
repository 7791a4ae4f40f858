import type { RouteStatus } from '../../model/sites/route.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { loaderOf, proxyOf } from './plan-proxy.ts';
import { hasVolume, type ProxyApiService, type ProxyApiTask, type ProxyState } from './proxy-store.ts';

/**
 * Which nodes serve the current configuration: those on which a task of the loader runs with it. Docker completes an update
 * although some nodes have failed, so only the tasks tell. Pure.
 */

/** A loader may need this long to start, also after a reboot. */
const MAX_LAG_MS = 2 * 60_000;

export type ProxyMember = Pick<Member, 'hostname' | 'state' | 'availability' | 'engineVersion'> & {
  readonly id: string;
};

export interface Delivery {
  /** True: a node has accepted the configuration, so it is valid. */
  readonly isConfirmed: boolean;
  /** Host name → since when an active node whose proxy runs has lacked it, in ms of the monotonic clock. */
  readonly laggingSince: ReadonlyMap<string, number>;
  /** The lagging nodes that still have time. */
  readonly awaited: readonly string[];
  /** The other lagging nodes. */
  readonly overdue: readonly string[];
  /** The paused nodes that lack it. Docker updates no task on them, so nothing waits for them. */
  readonly paused: readonly string[];
}

export interface DeliveryInputs {
  readonly members: readonly ProxyMember[];
  /** From the previous pass. */
  readonly laggingSince?: Delivery['laggingSince'] | undefined;
  /** The routes in the last status. */
  readonly previous: readonly RouteStatus[];
}

export const tasksOf = ({ tasks }: ProxyState, service: ProxyApiService | undefined): readonly ProxyApiTask[] =>
  tasks.filter(({ ServiceID }) => ServiceID === service?.ID);

const configIdOf = (spec: ProxyApiTask['Spec'] | undefined) => spec?.ContainerSpec?.Configs?.[0]?.ConfigID;

/** Null for a proxy without the volume. @param now of the monotonic clock */
export function deliveryOf(state: ProxyState, inputs: DeliveryInputs, now: number): Delivery | null {
  const [proxy, loader] = [proxyOf(state), loaderOf(state)];
  if (!hasVolume(proxy)) return null;
  const current = tasksOf(state, loader).filter(
    ({ Spec }) => configIdOf(Spec) === configIdOf(loader?.Spec.TaskTemplate),
  );
  const runsOn = (tasks: readonly ProxyApiTask[], { id }: ProxyMember) => tasks.some(({ NodeID }) => NodeID === id);
  const lacking = inputs.members.filter(
    (member) => member.state === 'ready' && runsOn(tasksOf(state, proxy), member) && !runsOn(current, member),
  );
  const namesOf = (availability: ProxyMember['availability']) =>
    lacking.flatMap((member) => (member.availability === availability ? member.hostname : [])).sort();
  // A new controller continues with the nodes that its predecessor has reported.
  const reported = inputs.laggingSince ? [] : inputs.previous.flatMap(({ outdatedNodes = [] }) => outdatedNodes);
  const lagging = namesOf('active').map(
    (name) => [name, inputs.laggingSince?.get(name) ?? (reported.includes(name) ? now - MAX_LAG_MS : now)] as const,
  );
  return {
    isConfirmed: current.length > 0,
    laggingSince: new Map(lagging),
    awaited: lagging.flatMap(([name, since]) => (now - since < MAX_LAG_MS ? name : [])),
    overdue: lagging.flatMap(([name, since]) => (now - since < MAX_LAG_MS ? [] : name)),
    paused: namesOf('pause'),
  };
}

/** Whether a recent change of the loader is on its way to a node. A loader that merely starts again is no change. */
export function isDelivering(state: ProxyState, delivery: Delivery | null, now: number): boolean {
  const loader = loaderOf(state);
  const isRecent = loader !== undefined && now - Date.parse(loader.UpdatedAt) < MAX_LAG_MS;
  return delivery !== null && isRecent && (delivery.awaited.length > 0 || !delivery.isConfirmed);
}
