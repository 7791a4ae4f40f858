import type { UnmanagedResource } from '../../model/observed.ts';
import { costText } from '../../model/prices.ts';
import type { PluginMachine } from './program/protocol.ts';
import { ownerFromTag, ownerTag, parseTags } from './tags.ts';

/** Machines that have skep's tags but that skep does not manage. */

/** Machines that another owner created for a cluster of the same name. */
export const foreignMachinesIn = (
  machines: readonly PluginMachine[],
  owner: string,
  cluster: string,
): readonly UnmanagedResource[] =>
  machines
    .filter((machine) => parseTags(machine).cluster === cluster && parseTags(machine).owner !== ownerTag(owner))
    .map((machine) => ({
      what: nameOf(machine),
      why: `created by owner ${ownerFromTag(parseTags(machine).owner)} for a cluster of the same name`,
    }));

/** This owner's machines that are still billed but belong to no cluster. */
export const orphansIn = (
  machines: readonly PluginMachine[],
  owner: string,
  isCluster: (name: string) => boolean,
): readonly UnmanagedResource[] =>
  machines
    .filter((machine) => parseTags(machine).owner === ownerTag(owner) && !isCluster(parseTags(machine).cluster))
    .map((machine) => {
      const { createdAt, cost } = machine;
      const created = createdAt === null ? [] : [`created ${createdAt}`];
      const billed = cost === undefined ? [] : [`it costs ${costText(cost)}`];
      const reason = [`its cluster ${parseTags(machine).cluster} no longer exists`, ...created, ...billed].join('; ');
      return { what: nameOf(machine), why: reason };
    });

const nameOf = ({ name, id }: PluginMachine): string => `machine ${name} (${id})`;
