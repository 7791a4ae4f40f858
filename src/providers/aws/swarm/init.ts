import { fail, ok, type Result } from '../../../base/result.ts';
import type { MachineId } from '../../../model/ids.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import type { NewSwarmOptions } from '../../../model/swarm/swarm-view.ts';
import type { Swarm, SwarmRef } from '../../provider.ts';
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
  async function appointed(
    ref: SwarmRef,
    founder: MachineId,
    { givenUp = [], ...options }: NewSwarmOptions,
    signal: AbortSignal,
  ): Promise<Result<string, Problem>> {
    const { cluster } = ref;
    const term = termOf(ref);
    const read = await readFounding(table, cluster, signal);
    if (!read.ok) return read;
    const now = read.value;
    const before = now?.swarm ?? null;
    // All machines of the old swarm may be gone. A second swarm is initialized only if an operator declared the old one
    // lost, or if its only member was a founder that no longer exists.
    if (now && before !== null && !givenUp.includes(before) && !givenUp.includes(now.founder))
      return refused(`swarm ${before} of ${cluster} was already initialized by ${now.founder}`);
    if (before === null && now?.founder === founder && now.term === term) return ok(now.nonce);
    const nonce = random.id(16);
    const done = await appointFounder(table, cluster, { founder, nonce, term, options }, before, signal);
    return done.ok ? ok(nonce) : done;
  }

  return async (ref, machine, options, signal) => {
    const { cluster } = ref;
    const nonce = await appointed(ref, machine, options, signal);
    if (!nonce.ok) return nonce;
    const founded = await poll(
      swarm,
      times.beginMs + times.doMs,
      async () => {
        const now = await readFounding(table, cluster, signal);
        if (!now.ok || now.value?.swarm) return now;
        return readNodeResponse(swarm, cluster, machine, nonce.value, signal);
      },
      signal,
    );
    if (founded?.ok) return ok(undefined);
    return founded ?? fail({ kind: 'unreachable', what: machine, detail: 'its agent did not initialize the swarm' });
  };
}
