import { isDatabase } from '../../../../model/data/plain-files.ts';
import { isExposed } from '../../../../model/service/stopped-server.ts';
import { requiredPortsOf } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { servicePairsOf } from '../diff/comparison.ts';
import { releasesOf } from '../rollback/release-list.ts';
import type { StackSituation } from '../stack-plan.ts';
import { withdrawalOf } from './old-tasks.ts';

/**
 * Records the workers whose exits with 0 are expected, because Docker's task history soon loses the evidence. A new
 * version cannot show that about itself: its exits count once it has been healthy, or for its successor. The entry is
 * dropped when a healthy version that never exited is replaced. A rollback only adds entries.
 */
export function withRecyclingWorkers(stack: StackSituation, record: StackRecord): StackRecord {
  const { recycling: known, ...rest } = record;
  const { rollback } = stack.observed;
  if (!known && !stack.liveServices.some(({ deployment }) => deployment?.recycling)) return record;
  // A saved release does not show whether its file set `restart`.
  const entries = servicePairsOf({ ...stack, desired: rollback?.files ?? stack.desired }).flatMap(
    ([declared, service]) => {
      const { name, hash, fields } = declared;
      const isServer =
        requiredPortsOf(declared).length > 0 || isExposed(service, [stack.declared]) || isDatabase(service);
      const version = service.labels[LABEL.deployed];
      if (isServer || !version || !(fields?.restart ?? fields?.restart_policy)) return [];
      const wasHealthy = releasesOf(record).some(({ services }) => services[name] === version);
      const isReplaced = !rollback && version !== hash && !withdrawalOf(service, stack, record.deployment);
      if (service.deployment?.recycling && (wasHealthy || isReplaced)) return [[name, version] as const];
      const last = known?.[name];
      return last === undefined || (wasHealthy && isReplaced && last !== version) ? [] : [[name, last] as const];
    },
  );
  const recycling = { ...(rollback && known), ...Object.fromEntries(entries) };
  return Object.keys(recycling).length > 0 ? { ...rest, recycling } : rest;
}
