import type { InventoryMessages } from '../../model/hosts/inventory.ts';

/** Message fragments for cloud machines. */
export const IN_CLOUD: InventoryMessages = {
  field: 'spec.cloud',
  entryOf: (machine) => `the machine ${machine}`,
  lacks: (machine) => `the cloud reports no address for ${machine}`,
  leadsTo: (hostname) => `its address points to ${hostname}`,
  isNamed: (hostname) => `its host name is still ${hostname}`,
  wakeUp: 'skep replaces the machine if this persists',
};
