import { fail, ok, type Result } from '../../../base/result.ts';
import type { MachineId } from '../../../model/ids.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import type { NewSwarmOptions } from '../../../model/swarm/swarm-view.ts';
import type { SwarmRef } from '../../refs.ts';
import type { Swarm } from '../../swarm-control.ts';
import { appointFounder, readFounding } from '../table/founding.ts';
import { readNodeResponse } from './requesting.ts';
import { poll, type TableSwarmOptions, termOf } from './swarm-options.ts';

/** Appoints the founder (the bootstrap manager) if necessary, and waits for it to initialize the swarm. */
export function createInit(swarm: TableSwarmOptions): Swarm['init'] {
  const { table, random, times } = swarm;

  /**
   * Returns the nonce of the current appointment, or appoints the founder. Reappointing would invalidate the nonce
   * while the founder is working.
   */
  async function ensureAppointed(
    ref: SwarmRef,
    founder: MachineId,
    { givenUp = [], ...options }: NewSwarmOptions,
    signal: AbortSignal,
  ): Promise<Result<string, Problem>> {
    const { cluster } = ref;
    const term = termOf(ref);
    const result = await readFounding(table, cluster, signal);
    if (!result.ok) return result;
    const current = result.value;
    const previousSwarm = current?.swarm ?? null;
    // All machines of the old swarm may be gone. A second swarm is initialized only if an operator declared the old one
    // lost, or if its only member was a founder that no longer exists.
    if (current && previousSwarm !== null && !givenUp.includes(previousSwarm) && !givenUp.includes(current.founder))
      return refused(`swarm ${previousSwarm} of ${cluster} was already initialized by ${current.founder}`);
    if (previousSwarm === null && current?.founder === founder && current.term === term) return ok(current.nonce);
    const nonce = random.id(16);
    const appointment = await appointFounder(table, cluster, { founder, nonce, term, options }, previousSwarm, signal);
    return appointment.ok ? ok(nonce) : appointment;
  }

  return async (ref, machine, options, signal) => {
    const { cluster } = ref;
    const nonce = await ensureAppointed(ref, machine, options, signal);
    if (!nonce.ok) return nonce;
    const founded = await poll(
      swarm,
      times.startTimeoutMs + times.executeTimeoutMs,
      async () => {
        const current = await readFounding(table, cluster, signal);
        if (!current.ok || current.value?.swarm) return current;
        return readNodeResponse(swarm, cluster, machine, nonce.value, signal);
      },
      signal,
    );
    if (founded?.ok) return ok(undefined);
    return founded ?? fail({ kind: 'unreachable', what: machine, detail: 'its agent did not initialize the swarm' });
  };
}
