import { fail, ok, type Result } from '../../base/result.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { Problem } from '../../model/problem.ts';
import type { NodeRef, Swarm } from '../swarm-control.ts';
import type { ApiNode, ApiNodeSpec } from './api.ts';
import { send } from './send.ts';
import type { SwarmOptions } from './swarm-options.ts';

/** A demotion once hung for 30 s on a manager that was losing its role, so time out early and try another manager. */
const UPDATE_TIMEOUT_MS = 5_000;

type NodeUpdates = Pick<Swarm, 'setNode' | 'promote' | 'demote' | 'remove'>;

export function createNodeUpdates({ engineOf, failpoint }: SwarmOptions): NodeUpdates {
  /**
   * An update replaces the whole node spec, so the current spec is read first. Returns `conflict` unless the version is
   * the one that the planner saw. The engine checks the version again when it applies the update.
   */
  async function update(
    kind: string,
    engine: Engine,
    node: NodeRef,
    change: Partial<ApiNodeSpec>,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    const path = `/nodes/${node.id}`;
    const current = await tryEngineCall(`member ${node.id}`, signal, () =>
      engine.call<ApiNode>({ method: 'GET', path, limitMs: UPDATE_TIMEOUT_MS }, signal),
    );
    if (!current.ok) return current;
    if (current.value.Version.Index !== node.version) return fail({ kind: 'conflict', what: `member ${node.id}` });
    const body = { ...current.value.Spec, ...change };
    const query = { version: node.version };
    return tryEngineCall(`member ${node.id}`, signal, () =>
      send<void>(
        failpoint,
        kind,
        engine,
        { method: 'POST', path: `${path}/update`, query, body, limitMs: UPDATE_TIMEOUT_MS },
        signal,
      ),
    );
  }

  return {
    setNode: ({ cluster }, via, node, { availability, labels }, signal) =>
      update('set-node', engineOf(cluster, via), node, { Availability: availability, Labels: labels }, signal),
    promote: ({ cluster }, via, node, signal) =>
      update('promote', engineOf(cluster, via), node, { Role: 'manager' }, signal),
    demote: ({ cluster }, via, node, signal) =>
      update('demote', engineOf(cluster, via), node, { Role: 'worker' }, signal),

    async remove({ cluster }, via, node, force, signal) {
      const path = `/nodes/${node}`;
      const engine = engineOf(cluster, via);
      const removed = await tryEngineCall(`member ${node}`, signal, async () => {
        const call = { method: 'DELETE', path, query: { force }, limitMs: UPDATE_TIMEOUT_MS } as const;
        await send(failpoint, 'remove-member', engine, call, signal).catch(ignoreStatus(404));
      });
      return removed.ok ? ok(undefined) : removed;
    },
  };
}
