import { fail, ok } from '../../../base/result.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { ListedMember, ObservedHost } from '../../../model/hosts/observed-host.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { isDrainedForUpgrade } from '../../../model/hosts/stale-engine.ts';
import type { Machine } from '../../../model/observed.ts';
import { refused } from '../../../model/problem.ts';
import type { Infrastructure } from '../../provider.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { RESTART_STATE, restartScript } from './restart-script.ts';
import type { Signs } from './signs.ts';

const STATE_TIMEOUT_MS = 10_000;
/** Allows for starting the engine and then a container. */
const RESTART_TIMEOUT_MS = 180_000;

export interface Restarts {
  /** The phase of the last reboot. Undefined if there was none or the server is unreachable. */
  stateOf(host: ObservedHost, member: ListedMember | null, signal: AbortSignal): Promise<Machine['restart']>;
  readonly restartMachine: NonNullable<Infrastructure['restartMachine']>;
}

/** Reboots servers that skep did not create. */
export function createRestarts(places: SshMachines, tunnels: Tunnels, signs: Signs): Restarts {
  return {
    async stateOf({ id, place, engine, silence }, member, signal) {
      const isUp = engine !== null || silence?.kind === 'docker-silent';
      if (!isDrainedForUpgrade(member) || !isUp) return undefined;
      const said = await tryEngineCall(id, signal, () =>
        tunnels.runAsUser(sshTargetOf(place), RESTART_STATE, STATE_TIMEOUT_MS, signal),
      );
      return said.ok ? parseRestart(said.value) : undefined;
    },
    async restartMachine({ cluster }, machine, at, signal) {
      const place = places.find(cluster, machine);
      if (place === null) return fail({ kind: 'gone', what: places.words.entryOf(machine) });
      const way = sshTargetOf(place);
      const said = await tryEngineCall(machine, signal, () =>
        tunnels.run(way, restartScript(at), RESTART_TIMEOUT_MS, signal),
      );
      if (!said.ok) return said;
      if (said.value === 'over') signs.forget(cluster, way);
      return said.value.startsWith('failed ') ? refused(`${machine}: ${said.value.slice(7)}`) : ok(undefined);
    },
  };
}

/** Parses the output of `RESTART_STATE`. */
export function parseRestart(text: string): Machine['restart'] {
  const [, at, is, failed] = /^(\d+) (asked|barred|back|over) ?(.*)$/.exec(text) ?? [];
  if (at === undefined) return undefined;
  const how = is === 'back' || is === 'over' ? is : 'asked';
  return { at: Number(at), is: how, ...(failed && { failed }) };
}
