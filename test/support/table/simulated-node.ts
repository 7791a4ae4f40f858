import { execute, versionOf } from '../../../src/agent/execute.ts';
import type { LocalNode } from '../../../src/agent/own-node.ts';
import { fail, ok } from '../../../src/base/result.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';

/** A machine of a simulated world as its own agent reaches it. The token is the swarm's id, addresses are machines. */
export function createSimulatedNode(
  { infrastructure, swarm }: Provider,
  ref: ClusterRef,
  machine: MachineId,
): LocalNode {
  const silent = { kind: 'unreachable', what: machine, detail: 'its engine does not answer' } as const;
  async function me(signal: AbortSignal): Promise<Machine | null> {
    const view = await infrastructure.observe(ref, signal);
    return (view.ok && view.value.machines.find(({ id }) => id === machine)) || null;
  }
  const node: LocalNode = {
    async engine(signal) {
      const engine = (await me(signal))?.engine;
      return engine ? ok(engine) : fail(silent);
    },
    async localData(signal) {
      const localData = (await me(signal))?.localData;
      return localData ? ok(localData) : fail(silent);
    },
    async observe(signal) {
      const self = await me(signal);
      const view = await swarm.observe(ref, self ? [self] : [], signal);
      return view.ok && view.value === null ? fail(silent) : (view as Awaited<ReturnType<LocalNode['observe']>>);
    },
    async invitation(signal) {
      const view = await node.observe(signal);
      if (!view.ok) return view;
      const managers = view.value.members.filter(({ manager }) => manager?.reachability === 'reachable');
      return ok({ swarm: view.value.id, token: view.value.id, managers: managers.map(({ hostname }) => hostname) });
    },
    initSwarm: (options, signal) => swarm.init(ref, machine, options, signal),
    async join({ managers }, signal) {
      for (const manager of managers) {
        const joined = await swarm.join(ref, machine, manager as MachineId, signal);
        if (joined.ok) return joined;
      }
      return fail(silent);
    },
    leave: (signal) => swarm.leave(ref, machine, signal),
    forceNew: (security, signal) => swarm.forceNew(ref, machine, security, signal),
    async apply(act, signal) {
      const done = await execute(swarm, ref, machine, act, signal);
      if (!done.ok) return done;
      const view = await node.observe(signal);
      return ok(view.ok ? versionOf(view.value, act) : null);
    },
  };
  return node;
}
