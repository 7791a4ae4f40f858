import type { Clock } from '../../base/clock.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../model/hosts/inventory.ts';
import { createSshMachines } from '../../model/hosts/ssh-machines.ts';
import type { NodeConnector } from '../provider.ts';
import { createHostStore, type TextStore } from '../remote/host-store.ts';
import { createReach } from '../remote/reach.ts';
import type { Masters } from '../remote/ssh/log-in.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { createDeclare } from './declare.ts';

/** Connects to existing servers without loading the rest of their provider, which takes longer than an SSH login. */
export function createHostsConnector(
  specs: string,
  textStore: TextStore,
  clock: Clock,
  masters?: Masters,
): NodeConnector {
  const sshMachines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const tunnels = createTunnels(clock, undefined, masters);
  return {
    registerSpec: createDeclare(sshMachines, specs),
    reach: createReach(createHostStore(textStore, sshMachines), sshMachines, tunnels),
    close: async () => void (await Promise.all([textStore.close(), tunnels.close()])),
  };
}
