import { ok, type Result } from '../../../base/result.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { engineVersionMismatch } from '../../../model/hosts/stale-engine.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import type { RemoteConnections } from '../connections.ts';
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
  readonly sshMachines: SshMachines;
  readonly connections: RemoteConnections;
  readonly tunnels: Tunnels;
  readonly installEngine: InstallEngine;
  /** See `RemoteOptions`. */
  readonly upgradesEngines: boolean;
}

export function createEnsureEngine(options: EnsureEngineOptions): EnsureEngine {
  const { sshMachines, connections, tunnels, installEngine, upgradesEngines } = options;

  /** Whether an earlier attempt installed the engine, but it has not started a container yet. */
  async function isInstallIncomplete(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<boolean> {
    const unverified = await tryEngineCall(machine, signal, () =>
      isEngineUnverified(connections.to(cluster, machine), signal),
    );
    return unverified.ok && unverified.value;
  }

  async function hasVersionMismatch(
    cluster: ClusterName,
    machine: MachineId,
    desiredVersion: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    const call = { method: 'GET', path: '/version', limitMs: VERSION_TIMEOUT_MS } as const;
    const response = await tryEngineCall(machine, signal, () =>
      connections.to(cluster, machine).call<{ readonly Version: string }>(call, signal),
    );
    return response.ok && engineVersionMismatch({ version: response.value.Version }, desiredVersion) !== null;
  }

  return async (cluster, { spec }, machine, signal) => {
    const desiredVersion = spec.engine.version;
    const sshMachine = sshMachines.find(cluster, machine);
    if (sshMachine === null) return ok(undefined);
    const refuse = (reason: string): Result<void, Problem> => refused(`${machine}: ${reason}`);
    const engineProblem = await tunnels.engineProblem(sshTargetOf(sshMachine), signal);
    if (engineProblem?.engine === 'bare' && desiredVersion === null)
      return refuse(`${engineProblem.message}: install Docker, or set spec.engine.version to have skep install it`);
    if (engineProblem && engineProblem.engine !== 'bare') return refuse(engineProblem.message);
    if (desiredVersion === null) return ok(undefined);
    const needsInstall =
      engineProblem !== null ||
      (await isInstallIncomplete(cluster, machine, signal)) ||
      (!upgradesEngines && (await hasVersionMismatch(cluster, machine, desiredVersion, signal)));
    if (!needsInstall) return ok(undefined);
    const installed = await installEngine(sshMachine, desiredVersion, 'new', signal);
    const remainingProblem = installed.ok ? await tunnels.engineProblem(sshTargetOf(sshMachine), signal) : null;
    return remainingProblem ? refuse(remainingProblem.message) : installed;
  };
}
