import { ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import { refused } from '../../model/problem.ts';
import type { BareServers } from '../provider.ts';
import type { InstallEngine } from '../remote/engine/install-engine.ts';
import { offersScript, parseOffers } from '../remote/engine/offers-script.ts';
import { sshTargetOf } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';

/** apt downloads all package lists. */
const OFFERS_TIMEOUT_MS = 300_000;

export function createBareServers(sshMachines: SshMachines, tunnels: Tunnels, install: InstallEngine): BareServers {
  return {
    async engineOffers(cluster, machine, want, signal) {
      const sshMachine = sshMachines.find(cluster, machine);
      if (sshMachine === null) return refused(sshMachines.messages.missingEntry(machine));
      const line = await tryEngineCall(machine, signal, () =>
        tunnels.run(sshTargetOf(sshMachine), offersScript(want), OFFERS_TIMEOUT_MS, signal),
      );
      return line.ok ? ok(parseOffers(line.value)) : line;
    },
    async installEngine(cluster, machine, { version, isHeld }, signal) {
      const sshMachine = sshMachines.find(cluster, machine);
      if (sshMachine === null) return refused(sshMachines.messages.missingEntry(machine));
      const installed = await install(sshMachine, version, isHeld ? 'new' : 'new-unheld', signal);
      const problem = installed.ok ? await tunnels.engineProblem(sshTargetOf(sshMachine), signal) : null;
      return problem ? refused(`${machine}: ${problem.message}`) : installed;
    },
  };
}
