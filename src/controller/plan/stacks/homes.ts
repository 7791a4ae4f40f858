import { isScheduled } from '../../../model/jobs/schedule.ts';
import { lacksPinConstraint, NOWHERE, pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import { hasHome, locateServiceData } from './data-places.ts';
import type { StackSituation } from './verdict.ts';

/**
 * The pinned nodes of services with `skep.data: home`. Docker chooses the node initially, and skep then pins the
 * service there. A pin set by a restore, backup or move is preserved too.
 */
interface Homes {
  /** Service → host name. */
  readonly at: ReadonlyMap<string, string>;
  /** What an operator must decide first, or null. */
  readonly because: string | null;
}

export function homesOf({ desired, seen, at }: StackSituation, names: readonly string[]): Homes {
  const found = new Map<string, string>();
  for (const { name, data } of desired.services) {
    const service = seen.find((one) => one.name === name);
    if (!data || !names.includes(name)) continue;
    if (service && pinnedNodeFromLabels(service.labels) === NOWHERE) {
      found.set(name, NOWHERE);
      continue;
    }
    if (!hasHome(data, service)) continue;
    const { places, unknown } = locateServiceData(data, service, at);
    const hostnames = [...new Set(places.filter(({ isAllowed }) => isAllowed).map(({ hostname }) => hostname))];
    const [home] = hostnames;
    if (hostnames.length > 1) return { at: found, because: ambiguousHomeMessage(name, hostnames) };
    if (home === undefined && places.length === 0 && unknown.length > 0) {
      const because = `${name} starts only where its data is, and ${unknown.join(', ')} has not reported whether it has the data; the deployment continues once every node has responded or the compose files specify a node`;
      return { at: found, because };
    }
    if (home === undefined) continue;
    const twins = at.swarm.members.filter(({ hostname, state }) => hostname === home && state !== 'down');
    if (twins.length > 1)
      return { at: found, because: `${name} is pinned to ${home}, but ${twins.length} nodes have that hostname` };
    found.set(name, home);
  }
  return { at: found, because: null };
}

const ambiguousHomeMessage = (name: string, hostnames: readonly string[]): string =>
  `${hostnames.join(' and ')} have data for ${name}, which can be pinned to only one node: choose one, e.g. node.hostname==${hostnames[0]} under deploy.placement.constraints in the compose file`;

/** Running services that should be pinned but are not yet, or whose constraint was removed. */
export const servicesAwaitingPin = (one: StackSituation): readonly string[] =>
  one.desired.services.flatMap(({ name, data }) => {
    const service = data?.hasHome && one.seen.find((other) => other.name === name);
    if (!service || !lacksPinConstraint(service)) return [];
    // A deployment would interrupt a running job.
    const runs = isScheduled(service.labels)
      ? service.deployment?.run?.open === 0
      : one.at.swarm.tasks.some(
          (task) => task.serviceId === service.id && task.desired === 'running' && task.state === 'running',
        );
    const homes = runs ? homesOf(one, [name]) : null;
    // No pin is needed if the engine reports that the volume is not local data.
    return homes?.because || homes?.at.has(name) ? name : [];
  });
