import type { InventoryMessages } from '../../model/hosts/inventory.ts';

/** Message fragments for cloud machines. */
export const IN_CLOUD: InventoryMessages = {
  field: 'spec.cloud',
  entryOf: (machine) => `the machine ${machine}`,
  lacks: (machine) => `the cloud does not say how ${machine} is reached`,
  leadsTo: (hostname) => `its address leads to ${hostname}`,
  isNamed: (hostname) => `its host name is still ${hostname}`,
  wakeUp: 'skep replaces it if that lasts',
};
