import { fail, ok } from '../../../base/result.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { ListedMember, ObservedHost } from '../../../model/hosts/observed-host.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { isDrainedForUpgrade } from '../../../model/hosts/stale-engine.ts';
import type { Machine } from '../../../model/observed.ts';
import { refused } from '../../../model/problem.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import type { HostConditionMonitor } from './host-conditions.ts';
import { RESTART_STATE, restartScript } from './restart-script.ts';

const STATE_TIMEOUT_MS = 10_000;
/** Allows for starting the engine and then a container. */
const RESTART_TIMEOUT_MS = 180_000;

export interface HostReboots {
  /** The phase of the last reboot. Undefined if there was none or the server is unreachable. */
  stateOf(host: ObservedHost, member: ListedMember | null, signal: AbortSignal): Promise<Machine['restart']>;
  readonly restartMachine: NonNullable<Infrastructure['restartMachine']>;
}

/** Reboots servers that skep did not create. */
export function createRestarts(
  sshMachines: SshMachines,
  tunnels: Tunnels,
  conditions: HostConditionMonitor,
): HostReboots {
  return {
    async stateOf({ id, sshMachine, engine, silence }, member, signal) {
      const isUp = engine !== null || silence?.kind === 'docker-silent';
      if (!isDrainedForUpgrade(member) || !isUp) return undefined;
      const output = await tryEngineCall(id, signal, () =>
        tunnels.runAsUser(sshTargetOf(sshMachine), RESTART_STATE, STATE_TIMEOUT_MS, signal),
      );
      return output.ok ? parseRestart(output.value) : undefined;
    },
    async restartMachine({ cluster }, machine, requestedAt, signal) {
      const sshMachine = sshMachines.find(cluster, machine);
      if (sshMachine === null) return fail({ kind: 'gone', what: sshMachines.messages.entryOf(machine) });
      const target = sshTargetOf(sshMachine);
      const output = await tryEngineCall(machine, signal, () =>
        tunnels.run(target, restartScript(requestedAt), RESTART_TIMEOUT_MS, signal),
      );
      if (!output.ok) return output;
      if (output.value === 'over') conditions.forget(cluster, target);
      return output.value.startsWith('failed ') ? refused(`${machine}: ${output.value.slice(7)}`) : ok(undefined);
    },
  };
}

/** Parses the output of `RESTART_STATE`. */
export function parseRestart(text: string): Machine['restart'] {
  const [, requestedAt, rawPhase, failed] = /^(\d+) (asked|barred|back|over) ?(.*)$/.exec(text) ?? [];
  if (requestedAt === undefined) return undefined;
  const phase = rawPhase === 'back' || rawPhase === 'over' ? rawPhase : 'asked';
  return { at: Number(requestedAt), is: phase, ...(failed && { failed }) };
}
