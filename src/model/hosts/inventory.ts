import { ON_SERVER } from '../commands.ts';

/**
 * Messages about a cluster's inventory, the list that says how to reach each machine. They name the place where the
 * user can correct it.
 */
export interface InventoryMessages {
  /** The spec field that a refusal names. */
  readonly field: string;
  /** Refers to a machine's entry, e.g. when it was removed. */
  entryOf(machine: string): string;
  /** Why a machine missing from the inventory is unreachable. Takes `it` or the machine's name. */
  lacks(machine: string): string;
  /** A machine's address points to another listed machine, which has this hostname. */
  leadsTo(hostname: string): string;
  /** A machine's hostname differs from its name in the inventory. */
  isNamed(hostname: string, machine: string): string;
  /** Remediation for an unreachable machine. */
  readonly wakeUp: string;
}

/** For servers listed in the spec. */
export const SPEC_INVENTORY_MESSAGES: InventoryMessages = {
  field: 'spec.hosts',
  entryOf: (machine) => `the line of ${machine} in spec.hosts.machines`,
  lacks: (machine) => `no line of spec.hosts.machines says how ${machine} is reached`,
  leadsTo: (hostname) =>
    `its line in spec.hosts.machines leads to ${hostname}, which has a line of its own: correct the ssh of this line`,
  isNamed: (hostname, machine) =>
    `its host name is ${hostname}: write that as its name in spec.hosts.machines, or run there: ${ON_SERVER.rename(machine)}`,
  wakeUp: 'start the server, or correct its line',
};
