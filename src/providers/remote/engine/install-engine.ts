import { ok, type Result } from '../../../base/result.ts';
import type { Engine } from '../../../docker/engine.ts';
import { listVolumes } from '../../../docker/label-volume.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { SshMachine } from '../../../model/hosts/ssh-machines.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import { ScriptFailed } from '../ssh/run-script.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { UNVERIFIED_ENGINE_VOLUME } from './check-script.ts';
import { installScript, NO_INSTALL_RESULT } from './install-script.ts';
import { parseFailure, type UpgradeBlockers } from './upgrade-blockers.ts';

/** Allows for downloading packages, waiting for apt's lock (5 min), installing and starting. */
const INSTALL_TIMEOUT_MS = 900_000;

/**
 * Installs or upgrades a host's engine to the declared version. If an installation is still running from before skep
 * restarted, waits for that one. `new-unheld` is a new host whose packages the owner upgrades.
 */
export type InstallEngine = (
  sshMachine: SshMachine,
  desiredVersion: string,
  host: 'member' | 'new' | 'new-unheld',
  signal: AbortSignal,
) => Promise<Result<void, Problem>>;

export const createInstallEngine =
  (tunnels: Tunnels, blockers: UpgradeBlockers): InstallEngine =>
  async (sshMachine, desiredVersion, host, signal) => {
    const { name } = sshMachine.line;
    const script = installScript(desiredVersion, host !== 'member', host !== 'new-unheld');
    const run = async (): Promise<{ readonly text: string; readonly hasEnded: boolean }> => {
      try {
        const text = await tunnels.run(sshTargetOf(sshMachine), script, INSTALL_TIMEOUT_MS, signal);
        return { text, hasEnded: !text.startsWith(NO_INSTALL_RESULT) };
      } catch (error) {
        // The script only waits for the installation, so its failure is not the installation's result.
        if (error instanceof ScriptFailed) return { text: error.message, hasEnded: false };
        throw error;
      }
    };
    const output = await tryEngineCall(name, signal, run);
    if (!output.ok) return output;
    const { text, hasEnded } = output.value;
    if (text === 'done') {
      blockers.forget(sshTargetOf(sshMachine), desiredVersion);
      return ok(undefined);
    }
    const failure = { ...parseFailure(text), mayBeInstalling: !hasEnded };
    blockers.recordFailure(sshTargetOf(sshMachine), desiredVersion, failure);
    return refused(`${name}: ${failure.reason}`);
  };

/**
 * Whether the engine has not started a container since its packages changed. Lists the volumes instead of inspecting
 * one, because a manager looks up an unknown volume in the swarm, which may fail.
 */
export async function isEngineUnverified(engine: Engine, signal: AbortSignal): Promise<boolean> {
  return (await listVolumes(engine, { name: [UNVERIFIED_ENGINE_VOLUME] }, signal)).some(
    ({ Name }) => Name === UNVERIFIED_ENGINE_VOLUME,
  );
}
