import { isBind, isCurrent, normalizeSource, type VolumeCopy } from '../../../model/data/volumes.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { InfrastructureView, Machine } from '../../../model/observed.ts';
import { restoreStep } from '../../../model/problems/recovery-steps.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { LocalDataItem } from '../../../model/swarm/local-data-item.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';

/** Whether an operator has given the server up: it is down, and its entry was removed from the spec. */
export const isLostServer = ({ id, engine, leaving }: Machine, swarm: Pick<SwarmView, 'members'> | null): boolean =>
  leaving?.cause === 'undeclared' &&
  engine === null &&
  swarm?.members.some(({ hostname, state }) => hostname === id && state === 'down') === true;

/**
 * Sets `dataForRemoval` on user-provided servers, whose removal erases no disk. Data that a restore has replaced is listed as
 * disposable. A lost server also gets the volumes in the record, because the controller that last saw its disk may have run
 * on it.
 */
export function withoutRestoredData(
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  copies: readonly VolumeCopy[],
): InfrastructureView {
  const isAffected = (machine: Machine): boolean =>
    isLostServer(machine, swarm) || (Boolean(machine.localData) && restoredOn.has(machine.id));
  const restoredOn = new Set(copies.flatMap(({ wasRestored, disk }) => (wasRestored && disk?.node) || []));
  if (!infrastructure.machines.some(isAffected)) return infrastructure;
  const machines = infrastructure.machines.map((machine) => {
    if (!isAffected(machine)) return machine;
    const own = copies.filter(({ disk }) => disk?.node === machine.id);
    const restored = own.filter(({ wasRestored }) => wasRestored).map(({ source }) => source);
    const listed = machine.localData ?? [];
    const unlisted = (isLostServer(machine, swarm) ? own : [])
      .filter((copy) => (isCurrent(copy) || copy.mark === 'superseded') && !copy.isUnwritten)
      .filter(({ source }) => listed.every(({ name }) => normalizeSource(name) !== source))
      .map(({ source }): LocalDataItem => ({ kind: isBind(source) ? 'folder' : 'volume', name: source }));
    const dataForRemoval = [...listed, ...unlisted].map(
      (item): LocalDataItem =>
        item.kind !== 'container' && restored.includes(normalizeSource(item.name)) ? { ...item, kind: 'free' } : item,
    );
    return { ...machine, dataForRemoval };
  });
  return { ...infrastructure, machines };
}

/** Replaces the advice to copy the data of a lost server, which nobody can do, with its return or a restore. */
export function withLostServerAdvice(
  hold: Hold,
  machine: Machine,
  {
    record,
    swarm,
    copies,
  }: { readonly record: ClusterRecord; readonly swarm: SwarmView; readonly copies: readonly VolumeCopy[] },
): Hold {
  if (!isLostServer(machine, swarm)) return hold;
  const backedUpAt = copies
    .flatMap((copy) => (copy.disk?.node === machine.id && isCurrent(copy) ? copy.users : []))
    .flatMap((service) => {
      const entry = record.backups?.services[service];
      return (entry?.notRestored ?? entry?.good)?.at ?? [];
    });
  const { purpose: _, ...final } = hold;
  return {
    ...final,
    ...clearedBy(
      `to lose no data, bring ${machine.id} back, admit it to the swarm's ports in your firewall, and move its services`,
      backedUpAt.length > 0 &&
        restoreStep('if it is permanently lost', record.cluster, machine.id, Math.min(...backedUpAt)),
      ...hold.nextSteps.filter(({ losesData }) => losesData),
    ),
  };
}
