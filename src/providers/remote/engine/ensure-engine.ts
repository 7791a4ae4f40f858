import { ok, type Result } from '../../../base/result.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { engineVersionMismatch } from '../../../model/hosts/stale-engine.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import type { Connections } from '../connections.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { type InstallEngine, isEngineUnverified } from './install-engine.ts';

const VERSION_TIMEOUT_MS = 5_000;

/**
 * Ensures that a new host has an engine. If `spec.engine.version` is set, installs Docker on a host that lacks it. If
 * the provider does not upgrade engines in place, also replaces a different version.
 */
export type EnsureEngine = (
  cluster: ClusterName,
  spec: ClusterSpec,
  machine: MachineId,
  signal: AbortSignal,
) => Promise<Result<void, Problem>>;

export interface EnsureEngineOptions {
  readonly places: SshMachines;
  readonly connections: Connections;
  readonly tunnels: Tunnels;
  readonly installEngine: InstallEngine;
  /** See `RemoteOptions`. */
  readonly upgradesEngines: boolean;
}

export function createEnsureEngine(options: EnsureEngineOptions): EnsureEngine {
  const { places, connections, tunnels, installEngine, upgradesEngines } = options;

  /** Whether an earlier attempt installed the engine, but it has not started a container yet. */
  async function isHalfDone(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<boolean> {
    const unproven = await tryEngineCall(machine, signal, () =>
      isEngineUnverified(connections.to(cluster, machine), signal),
    );
    return unproven.ok && unproven.value;
  }

  async function isOther(
    cluster: ClusterName,
    machine: MachineId,
    want: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    const call = { method: 'GET', path: '/version', limitMs: VERSION_TIMEOUT_MS } as const;
    const said = await tryEngineCall(machine, signal, () =>
      connections.to(cluster, machine).call<{ readonly Version: string }>(call, signal),
    );
    return said.ok && engineVersionMismatch({ version: said.value.Version }, want) !== null;
  }

  return async (cluster, { spec }, machine, signal) => {
    const want = spec.engine.version;
    const place = places.find(cluster, machine);
    if (place === null) return ok(undefined);
    const refuse = (why: string): Result<void, Problem> => refused(`${machine}: ${why}`);
    const lack = await tunnels.lack(sshTargetOf(place), signal);
    if (lack?.engine === 'bare' && want === null)
      return refuse(`${lack.message}: install Docker, or set spec.engine.version to have skep install it`);
    if (lack && lack.engine !== 'bare') return refuse(lack.message);
    if (want === null) return ok(undefined);
    const isWrong =
      lack !== null ||
      (await isHalfDone(cluster, machine, signal)) ||
      (!upgradesEngines && (await isOther(cluster, machine, want, signal)));
    if (!isWrong) return ok(undefined);
    const installed = await installEngine(place, want, 'new', signal);
    const closed = installed.ok ? await tunnels.lack(sshTargetOf(place), signal) : null;
    return closed ? refuse(closed.message) : installed;
  };
}
