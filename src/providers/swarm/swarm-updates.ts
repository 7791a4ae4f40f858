import { fail } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { Swarm } from '../swarm-control.ts';
import type { ApiSwarm } from './api.ts';
import { withOptions } from './live-options.ts';
import { send } from './send.ts';
import type { SwarmOptions } from './swarm-options.ts';

/** Same as for node updates. The leader responds in 0.05 s. */
const UPDATE_TIMEOUT_MS = 5_000;

export function createSwarmUpdates({ engineOf, failpoint }: SwarmOptions): Pick<Swarm, 'setSwarm'> {
  return {
    /**
     * An update replaces the whole swarm spec, so the current spec is read first, at the version that the planner saw.
     */
    async setSwarm({ cluster }, via, version, options, signal) {
      const engine = engineOf(cluster, via);
      const subject = `the swarm of ${cluster}`;
      const current = await tryEngineCall(subject, signal, async () => {
        const call = { method: 'GET', path: '/swarm', limitMs: UPDATE_TIMEOUT_MS } as const;
        const { Version, Spec } = await engine.call<ApiSwarm>(call, signal); // the tokens are dropped here
        return { version: Version.Index, spec: Spec };
      });
      if (!current.ok) return current;
      if (current.value.version !== version) return fail({ kind: 'conflict', what: subject });
      const query = {
        version,
        rotateWorkerToken: false,
        rotateManagerToken: false,
        rotateManagerUnlockKey: false,
      };
      const body = { ...withOptions(current.value.spec, options) };
      const call = { method: 'POST', path: '/swarm/update', query, body, limitMs: UPDATE_TIMEOUT_MS } as const;
      return tryEngineCall(subject, signal, () => send<void>(failpoint, 'set-swarm', engine, call, signal));
    },
  };
}
