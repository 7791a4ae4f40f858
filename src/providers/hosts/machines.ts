import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { ok } from '../../base/result.ts';
import { isNotInSwarm, tryEngineCall } from '../../docker/problems.ts';
import type { SshMachine, SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type AsyncResult, refused } from '../../model/problem.ts';
import type { MachineRequest } from '../../model/step.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import type { RemoteConnections } from '../remote/connections.ts';
import type { EnsureEngine } from '../remote/engine/ensure-engine.ts';
import { mayLeave } from '../remote/may-leave.ts';
import type { HostRecords } from '../remote/record.ts';
import type { Refusals } from '../remote/refusals.ts';
import { readEngineView } from '../swarm/engine-view.ts';
import { send } from '../swarm/send.ts';
import { claim, readClaim, unclaim } from './claims.ts';

/** A manager contacts the other managers before it leaves. */
const LEAVE_TIMEOUT_MS = 15_000;
const INFO_TIMEOUT_MS = 5_000;

export interface HostMachinesOptions {
  readonly owner: string;
  readonly sshMachines: SshMachines;
  readonly connections: RemoteConnections;
  readonly ensureEngine: EnsureEngine;
  readonly refusals: Refusals;
  readonly exclude: HostRecords['exclude'];
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

type Machines = Pick<Infrastructure, 'resize' | 'removeMachine' | 'destroy'>;

/** skep never creates or deletes hosts. It claims them, and later releases them with their data intact. */
export function createMachines(options: HostMachinesOptions): Machines {
  const { owner, sshMachines, connections, ensureEngine, refusals, exclude, clock, failpoint } = options;

  async function acquire(ref: ClusterRef, request: MachineRequest, signal: AbortSignal): AsyncResult {
    const { cluster, spec } = ref;
    const ensured = await ensureEngine(cluster, spec, request.id, signal);
    const claimed = ensured.ok ? await claimFor(cluster, request, signal) : ensured;
    if (!claimed.ok && claimed.problem.kind === 'refused') refusals.record(cluster, request.id, claimed.problem.detail);
    return claimed;
  }

  async function claimFor(cluster: ClusterName, request: MachineRequest, signal: AbortSignal): AsyncResult {
    const engine = connections.to(cluster, request.id);
    const conflict = await tryEngineCall(request.id, signal, async (): Promise<string | null> => {
      const view = await readEngineView(engine, [], INFO_TIMEOUT_MS, signal);
      // An engine with locked keys or an expired certificate reports no node ID, but is still a swarm member.
      if (view.swarm !== 'inactive') return `${request.id} is already in a swarm, so skep will not claim it`;
      const running = await engine.call<readonly { Names: readonly string[] }[]>(
        { method: 'GET', path: '/containers/json' },
        signal,
      );
      const [first] = running;
      if (first)
        return `${running.length} containers are running on ${request.id}, e.g. ${(first.Names[0] ?? '').replace(/^\//, '')}: skep claims only unused hosts`;
      const current = await claim(engine, { owner, cluster, clock }, request, signal);
      const isOwned = current.owner === owner && current.cluster === cluster;
      return isOwned ? null : `owner ${current.owner} claims ${request.id} for ${current.cluster}`;
    });
    failpoint('grow-pool:during');
    if (!conflict.ok) return conflict;
    return conflict.value === null ? ok(undefined) : refused(conflict.value, 'spec.hosts');
  }

  /** Whether a declared server has the address of this removed one. Without a pinned host key, it responds for both. */
  function isTakenOver(cluster: ClusterName, machine: MachineId): boolean {
    const removed = sshMachines.find(cluster, machine);
    if (!removed || removed.isDeclared) return false;
    const { ssh, address } = removed.line;
    return sshMachines
      .of(cluster)
      .some(
        ({ isDeclared, line }) => isDeclared && (line.ssh === ssh || (address !== null && line.address === address)),
      );
  }

  return {
    async resize(ref, { machines }, signal) {
      const results = await Promise.all(machines.map((request) => acquire(ref, request, signal)));
      return results.find((result) => !result.ok) ?? ok(undefined);
    },
    /** An unreachable host is excluded. If it comes back, skep makes its engine leave the swarm that removed it. */
    async removeMachine({ cluster }, machine, signal) {
      const engine = connections.to(cluster, machine);
      const leave = async (): Promise<void> => {
        const call = {
          method: 'POST',
          path: '/swarm/leave',
          query: { force: true },
          limitMs: LEAVE_TIMEOUT_MS,
        } as const;
        await send<void>(failpoint, 'remove-machine', engine, call, signal).catch((error: unknown) => {
          if (!isNotInSwarm(error)) throw error;
        });
        await unclaim(engine, signal);
      };
      const allowed = await mayLeave(engine, machine, sshMachines.find(cluster, machine), signal);
      if (!allowed.ok && allowed.problem.kind === 'conflict' && isTakenOver(cluster, machine))
        return exclude(cluster, machine, signal);
      const result = allowed.ok ? await tryEngineCall(machine, signal, leave) : allowed;
      return !result.ok && result.problem.kind === 'unreachable' ? exclude(cluster, machine, signal) : result;
    },
    /**
     * An unreachable host keeps its claim, which identifies its former owner. `docker volume rm skep-host` removes it.
     */
    async destroy({ cluster }, signal) {
      const release = async ({ line }: SshMachine): Promise<void> => {
        const machine = line.name as MachineId;
        const engine = connections.to(cluster, machine);
        await tryEngineCall(machine, signal, async () => {
          const current = await readClaim(engine, signal);
          if (current?.owner === owner && current.cluster === cluster) await unclaim(engine, signal);
        });
      };
      await Promise.all(sshMachines.of(cluster).map(release));
      return ok(undefined);
    },
  };
}
