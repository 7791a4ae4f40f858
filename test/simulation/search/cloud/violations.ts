import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { ownerTag } from '../../../../src/providers/cloud/tags.ts';
import { DEFAULTS } from '../../../../src/simulation/controller.ts';
import { changesOf, type Trace, type Violation } from '../../../../src/simulation/trace.ts';
import type { Account } from './account.ts';

/** A resync, a list that still counts, and the request. */
const UNSEEN_MS = DEFAULTS.resyncMs * 1.1 + 10_000;

/**
 * What has to be true of an account when nothing moves any more: it has as many machines as declared, none that skep does
 * not know, and all machines of others.
 */
export function judgeAccount(account: Account, trace: Trace): readonly Violation[] {
  const { end, owner } = trace;
  if (!end) return zonesLost(trace);
  const say = (why: string): Violation => ({ invariant: 'L2', at: end.at, why });
  const isOurs = ({ tags }: (typeof account.resources)[number]): boolean => tags['skep-owner'] === ownerTag(owner);
  const ours = account.resources.filter((resource) => isOurs(resource) && resource.goneAt === null);
  const clusters = [...new Set([...end.statuses.keys()])].flatMap((cluster): readonly Violation[] => {
    const { phase } = end.statuses.get(cluster)?.status ?? {};
    const there = ours.filter(({ tags }) => tags['skep-cluster'] === cluster);
    // Nothing tells skep at once of a machine that came after everybody had given it up.
    const paid = there.filter(({ isNode, cameAt }) => isNode || end.at - cameAt > UNSEEN_MS).map(({ name }) => name);
    const world = end.worlds.find((each) => each.cluster === cluster);
    const used = (phase === 'Deleted' ? [] : (world?.machines ?? [])).map(({ id }) => id as string);
    const isSettled = phase === 'Ready' || phase === 'Deleted';
    if (!isSettled || paid.sort().join() === used.sort().join()) return [];
    return [say(`${cluster} is ${phase} with the machines ${used.join(', ')}, and the cloud has ${paid.join(', ')}`)];
  });
  const wronged = account.wronged.map((name) => say(`skep wanted to delete ${name}, which is not its own`));
  return [...clusters, ...wronged, ...zonesLost(trace)];
}

/** No machine here ever moves. A node that loses the label of its zone loses the tasks that are bound to that zone. */
const zonesLost = (trace: Trace): readonly Violation[] =>
  changesOf(trace, 'set-node').flatMap(({ at, before, after }) => {
    const members = after?.swarms.flatMap((swarm) => swarm.members) ?? [];
    return (before?.swarms.flatMap((swarm) => swarm.members) ?? []).flatMap(({ id, hostname, labels }) => {
      const zone = labels[LABEL.zone];
      const now = members.find((member) => member.id === id)?.labels[LABEL.zone];
      if (!zone || now === undefined || now === zone) return [];
      return { invariant: 'S6', at, why: `skep moved ${hostname} from zone ${zone} to ${now || 'none'}` };
    });
  });
