import type { Clock } from '../base/clock.ts';
import { createEngine, type Engine } from '../docker/engine.ts';
import type { ClusterName, MachineId } from '../model/ids.ts';
import { describeProblem } from '../model/problem.ts';
import type { Provider } from '../providers/provider.ts';

/** On AWS, reaching a node takes a few seconds. */
const NODE_TIMEOUT_MS = 20_000;

/** Connects at the first request. */
export const nodeEngineOf = (
  cluster: ClusterName,
  machine: MachineId,
  provider: Pick<Provider, 'reach'>,
  clock: Clock,
): Engine =>
  createEngine({
    clock,
    poolSize: 1,
    limitMs: NODE_TIMEOUT_MS,
    async connect(signal) {
      const connection = await provider.reach(cluster, machine, null, signal);
      if (connection.ok) return connection.value;
      throw new Error(describeProblem(connection.problem));
    },
  });
