import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { DISABLE_LIVE_RESTORE, manualJoinHint, ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import type { SshMachine, SshMachines } from '../../model/hosts/ssh-machines.ts';
import { engineVersionMismatch, isNewerThanDeclared } from '../../model/hosts/stale-engine.ts';
import type { MachinePreflight } from '../../model/hosts/survey.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { detailOf } from '../../model/problem.ts';
import type { ClusterDocument } from '../refs.ts';
import type { RemoteConnections } from '../remote/connections.ts';
import type { UpgradeBlockers } from '../remote/engine/upgrade-blockers.ts';
import { sshCommandLine, sshTargetOf } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import type { Info } from '../swarm/engine-view.ts';
import type { Declare } from './declare.ts';

const INFO_TIMEOUT_MS = 5_000;

/** Additional fields that this file reads from `GET /info`. */
interface ExtendedInfo extends Info {
  readonly LiveRestoreEnabled?: boolean;
}

export interface PreflightOptions {
  readonly declare: Declare;
  readonly sshMachines: SshMachines;
  readonly connections: RemoteConnections;
  readonly tunnels: Tunnels;
  readonly blockers: UpgradeBlockers;
}

/** Checks whether each host in a cluster spec is usable, and suggests a remediation if not. */
export function createPreflight({ declare, sshMachines, connections, tunnels, blockers }: PreflightOptions) {
  async function preflight(
    { metadata, spec }: ClusterSpec,
    sshMachine: SshMachine,
    signal: AbortSignal,
  ): Promise<Omit<MachinePreflight, 'machine'>> {
    const { name } = sshMachine.line;
    const engine = connections.to(metadata.name as ClusterName, name as MachineId);
    await connections.awaitFirstAttempt(metadata.name as ClusterName, name as MachineId, signal);
    const desiredVersion = spec.engine.version;
    const missing = await tunnels.engineProblem(sshTargetOf(sshMachine), signal);
    if (missing?.engine === 'bare' && desiredVersion !== null) {
      const { reason, awaits } = await blockers.of(sshTargetOf(sshMachine), desiredVersion, 0, signal);
      if (awaits) {
        const message = `no Docker yet; still checking whether ${desiredVersion} can be installed`;
        return { level: 'warning', saw: message, cure: 'run this again in a few minutes' };
      }
      return reason === null
        ? { level: 'ok', saw: `Docker is not installed yet: skep installs ${desiredVersion}`, cure: null }
        : {
            level: 'trouble',
            saw: `Docker is not installed, and cannot be installed: ${reason}`,
            cure: 'fix that, or remove the host from the spec',
          };
    }
    const info = await tryEngineCall(name, signal, () =>
      engine.call<ExtendedInfo>({ method: 'GET', path: '/info', limitMs: INFO_TIMEOUT_MS }, signal),
    );
    if (!info.ok) {
      const reason = detailOf(info.problem);
      return {
        level: 'trouble',
        saw: reason,
        cure:
          info.problem.kind === 'unreachable' && info.problem.silence?.kind === 'host-key-changed'
            ? SKEP.trust(metadata.name, name)
            : `make sure this works: ${ON_CONTROLLER_HOST.checkEngine(sshCommandLine(sshTargetOf(sshMachine)))}`,
      };
    }
    const { Name, ServerVersion, Swarm, ContainersRunning = 0, LiveRestoreEnabled } = info.value;
    if (Name !== name)
      return { level: 'trouble', saw: `its host name is ${Name}`, cure: `set name: ${Name} in the host's entry` };
    const isNewer = desiredVersion !== null && isNewerThanDeclared(ServerVersion, desiredVersion);
    const isCurrent = isNewer || engineVersionMismatch({ version: ServerVersion }, desiredVersion) === null;
    const upgradeCheck =
      desiredVersion === null || isCurrent
        ? null
        : await blockers.of(sshTargetOf(sshMachine), desiredVersion, 0, signal);
    if (upgradeCheck?.awaits)
      return { level: 'warning', saw: `it ${upgradeCheck.awaits}`, cure: 'run this again in a few minutes' };
    if (upgradeCheck && upgradeCheck.reason !== null)
      return {
        level: 'trouble',
        saw: `Docker cannot be upgraded to ${desiredVersion}: ${upgradeCheck.reason}`,
        cure: 'fix that, or omit spec.engine.version',
      };
    if (LiveRestoreEnabled)
      return {
        level: 'warning',
        saw: 'live-restore is on, which prevents the engine from restarting in a swarm',
        cure: DISABLE_LIVE_RESTORE,
      };
    if (Swarm.NodeID === '' && ContainersRunning > 0)
      return {
        level: 'warning',
        saw: `the host is not in a swarm and runs ${ContainersRunning} containers: skep will not claim it`,
        cure: `stop them, or ${manualJoinHint(name, metadata.name)}`,
      };
    if (isNewer)
      return {
        level: 'warning',
        saw: `Docker ${ServerVersion} is newer than the declared ${desiredVersion}, and skep never downgrades it`,
        cure: 'raise spec.engine.version, or omit it',
      };
    const membership = Swarm.NodeID === '' ? 'not in a swarm' : Swarm.ControlAvailable ? 'a manager' : 'in a swarm';
    return { level: 'ok', saw: `Docker ${ServerVersion}, ${membership}`, cure: null };
  }

  return (document: ClusterDocument, signal: AbortSignal): Promise<readonly MachinePreflight[]> => {
    const cluster = document.spec.metadata.name as ClusterName;
    declare(document);
    const declared = sshMachines.of(cluster).filter(({ isDeclared }) => isDeclared);
    return Promise.all(
      declared.map(async (sshMachine) => ({
        machine: sshMachine.line.name,
        ...(await preflight(document.spec, sshMachine, signal)),
      })),
    );
  };
}
