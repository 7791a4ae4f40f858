import { ok } from '../../../base/result.ts';
import { isCurrent, packCopies, unpackCopies } from '../../../model/data/volumes.ts';
import type { Observed } from '../../../model/observed.ts';
import type { Step } from '../../../model/step.ts';
import { diskOf } from '../backups/disk-identity.ts';
import { withServicesOn } from '../data-moves/judge.ts';
import { nodesOf } from '../nodes.ts';

type MovedData = NonNullable<Extract<Step, { kind: 'place-service' }>['withData']>;

/** The observed state after a verified move: the services, their volumes and the recorded copies are on the node `to`. */
export function predictMove(observed: Observed, { from, services, volumes }: MovedData, to: string): Observed {
  const { infrastructure, swarm, record } = observed;
  if (!infrastructure.ok || !swarm.ok || !swarm.value || !record.ok || !record.value) return observed;
  const nodes = nodesOf(infrastructure.value, swarm.value);
  const destination = nodes.find(({ member }) => member?.hostname === to);
  if (!destination?.member) return observed;
  const machines = nodes.map(({ machine, member }) => {
    const others = (machine.localData ?? []).filter(({ name }) => !volumes.includes(name));
    if (member?.hostname === from) return { ...machine, localData: others };
    return member?.hostname === to
      ? { ...machine, localData: [...others, ...volumes.map((name) => ({ kind: 'volume' as const, name }))] }
      : machine;
  });
  const copies = (record.value.data ? unpackCopies(record.value.data) : []).flatMap((copy) => {
    if (!volumes.includes(copy.source)) return copy;
    if (copy.disk?.node === to) return [];
    return isCurrent(copy) ? { ...copy, disk: diskOf(destination) } : copy;
  });
  return {
    ...observed,
    infrastructure: ok({ ...infrastructure.value, machines }),
    swarm: ok(withServicesOn(destination.member, services, swarm.value)),
    record: ok({ ...record.value, data: packCopies(copies) }),
  };
}
