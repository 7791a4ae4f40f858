import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Failpoint } from '../../../base/failpoint.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import { oneLine, tryEngineCall } from '../../../docker/problems.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { type Problem, refused } from '../../../model/problem.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import type { ClusterRef } from '../../refs.ts';
import { isLocked, isManagerCertificate, unlockKeyFile } from '../../swarm/manager-key.ts';
import { ScriptFailed } from '../ssh/run-script.ts';
import { sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { SCRIPT_PREAMBLE, startScript, stopScript } from './switch-scripts.ts';

/** An engine gives its tasks 10–15 s to stop. The timeout allows for a busy machine. */
const START_STOP_TIMEOUT_MS = 150_000;
const FILE_TIMEOUT_MS = 30_000;
/** The Raft log alone is at least 64 MB. The timeout allows for a slow link. */
const COPY_TIMEOUT_MS = 10 * 60_000;

const KEY = '$root/swarm/certificates/swarm-node.key';

/** A running engine writes to the swarm state, which would invalidate what skep read. */
const REQUIRE_STOPPED = `! runs || no "its engine is running, and must be stopped first"`;

/** A host counts as stopped as soon as its engine no longer responds, but the engine then still stops its containers. */
const AWAIT_STOP = `${SCRIPT_PREAMBLE}
while [ "$(systemctl show -p ActiveState --value docker.service)" = deactivating ]; do sleep 1; done
`;

const READ = `${SCRIPT_PREAMBLE}${REQUIRE_STOPPED}
[ -e "$root/swarm" ] || no "$root/swarm does not exist"
tar -cf - -C "$root" swarm || no "its swarm state could not be read"
${REQUIRE_STOPPED}
`;

/** Extracts the upload into a staging directory, so that a dropped connection leaves no partial swarm state. */
const RECEIVE = `${SCRIPT_PREAMBLE}${REQUIRE_STOPPED}
[ ! -e "$root/swarm/docker-state.json" ] || no "it already has swarm state"
rm -rf "$root/skep-restore"; umask 077; mkdir -p "$root/skep-restore"
tar -xpf - -C "$root/skep-restore" || no "the swarm state could not be written to its disk"
`;

/**
 * Existing state without `docker-state.json` may be the last copy of a swarm (see `setsAside`), so it is renamed
 * instead of deleted.
 */
const INSTALL_STATE = `${SCRIPT_PREAMBLE}${REQUIRE_STOPPED}
[ ! -e "$root/swarm/docker-state.json" ] || no "it already has swarm state"
[ -e "$root/skep-restore/swarm/docker-state.json" ] || no "the archive contains no swarm state"
rmdir "$root/swarm" 2>/dev/null
[ ! -e "$root/swarm" ] || mv "$root/swarm" "$root/swarm.until-$(date +%s)" || no "its previous swarm state could not be moved aside"
mv "$root/skep-restore/swarm" "$root/swarm" && rmdir "$root/skep-restore" && sync
`;

/** Fails without the state: `$root` may be a wrong guess, and the engine would then start in its old swarm. */
const RETIRE_STATE = `${SCRIPT_PREAMBLE}${REQUIRE_STOPPED}
if [ -n "$(ls -A "$root/swarm" 2>/dev/null)" ]; then
  mv "$root/swarm" "$root/swarm.until-$(date +%s)" && sync || no "its swarm state could not be moved aside"
fi
# An attempt that was interrupted may have done this already.
ls -d "$root"/swarm.until-* >/dev/null 2>&1 ||
  no "$root/swarm has no swarm state. Set data-root in /etc/docker/daemon.json if Docker's data is elsewhere; if you removed the state, run on the host: mkdir $root/swarm.until-0"
`;

type EngineOperations = Pick<
  Infrastructure,
  'startMachine' | 'mayStop' | 'stopMachine' | 'readSwarmState' | 'writeSwarmState' | 'unlockManager'
>;

export interface SwarmStates extends EngineOperations {
  /**
   * Whether an engine that is not in a swarm still has a manager's swarm state on disk. False if skep cannot become
   * root.
   */
  managed(machine: MachineId, signal: AbortSignal, cluster: ClusterName): Promise<boolean>;
  /**
   * Whether autolock has encrypted the node's keys on disk. False if skep cannot become root; the record also holds
   * this fact.
   */
  hasLockedKeys(machine: MachineId, signal: AbortSignal, cluster: ClusterName): Promise<boolean>;
  /** Sets the swarm state of a machine whose engine skep stopped aside, then starts the engine. */
  resetAndStart(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<Result<void, Problem>>;
}

/** Stops and starts engines, and reads or writes their swarm state. All of this needs root on the host. */
export function createSwarmStates(sshMachines: SshMachines, tunnels: Tunnels, failpoint: Failpoint): SwarmStates {
  async function withTarget<T>(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
    operation: (target: ReturnType<typeof sshTargetOf>) => Promise<T>,
  ): Promise<Result<T, Problem>> {
    const sshMachine = sshMachines.find(cluster, machine);
    if (sshMachine === null) return fail({ kind: 'gone', what: sshMachines.messages.entryOf(machine) });
    return tryEngineCall(
      machine,
      signal,
      () => operation(sshTargetOf(sshMachine)),
      (error) =>
        error instanceof ScriptFailed
          ? { kind: 'refused', field: null, detail: `${machine}: ${oneLine(error.message)}` }
          : null,
    );
  }

  const run = (cluster: ClusterName, machine: MachineId, script: string, limitMs: number, signal: AbortSignal) =>
    withTarget(
      cluster,
      machine,
      signal,
      async (target): Promise<void> => void (await tunnels.run(target, script, limitMs, signal)),
    );

  /** Returns null if the file does not exist or cannot be read. */
  async function readRemoteFile(cluster: ClusterName, machine: MachineId, path: string, signal: AbortSignal) {
    const script = `${SCRIPT_PREAMBLE}cat "${path}"\n`;
    const read = await withTarget(cluster, machine, signal, async (target) =>
      text(await tunnels.read(target, script, FILE_TIMEOUT_MS, signal)),
    );
    return read.ok ? read.value : null;
  }

  async function startMachine({ cluster }: ClusterRef, machine: MachineId, signal: AbortSignal) {
    const isOff = await withTarget(cluster, machine, signal, (target) => tunnels.isOff(target, signal));
    if (isOff.ok && !isOff.value)
      return refused(`skep cannot power on ${machine}: power it on manually or through its hosting provider`);
    return isOff.ok ? run(cluster, machine, startScript, START_STOP_TIMEOUT_MS, signal) : isOff;
  }

  return {
    startMachine,
    async stopMachine({ cluster, lost = [] }, machine, setsAside, signal) {
      const isPermanent = lost.some((manager) => manager.machine === machine);
      const reason = isPermanent
        ? `The swarm of ${cluster} was recovered without this server. skep starts this engine after deleting its old swarm state.`
        : 'skep stopped this engine, and will restart it within 30 minutes.';
      const script = stopScript({ isPermanent, reason, setsAside });
      failpoint('stop-machine:during');
      return run(cluster, machine, script, START_STOP_TIMEOUT_MS, signal);
    },
    mayStop: ({ cluster }, machine, signal) => run(cluster, machine, SCRIPT_PREAMBLE, FILE_TIMEOUT_MS, signal),
    readSwarmState: ({ cluster }, machine, signal) =>
      withTarget(cluster, machine, signal, async (target) => {
        await tunnels.run(target, AWAIT_STOP, START_STOP_TIMEOUT_MS, signal);
        return tunnels.read(target, READ, FILE_TIMEOUT_MS, signal);
      }),
    async writeSwarmState({ cluster }, machine, state, signal) {
      const sent = await withTarget(cluster, machine, signal, (target) =>
        tunnels.run(target, RECEIVE, COPY_TIMEOUT_MS, signal, state),
      );
      return sent.ok ? run(cluster, machine, INSTALL_STATE, FILE_TIMEOUT_MS, signal) : sent;
    },
    async unlockManager({ cluster }, machine, unlockKey, signal) {
      const keyFile = await withTarget(cluster, machine, signal, async (target) =>
        text(await tunnels.read(target, `${SCRIPT_PREAMBLE}cat "${KEY}"\n`, FILE_TIMEOUT_MS, signal)),
      );
      if (!keyFile.ok) return keyFile;
      const decrypted = unlockKeyFile(keyFile.value, unlockKey);
      if (decrypted === null) return refused('the unlock key is incorrect');
      if (decrypted === keyFile.value) return ok(false);
      // The old key is retained as a backup.
      const receive = `${SCRIPT_PREAMBLE}umask 077; cat >"${KEY}.skep"\n`;
      const sent = await withTarget(cluster, machine, signal, (target) =>
        tunnels.run(target, receive, FILE_TIMEOUT_MS, signal, Readable.from([decrypted])),
      );
      if (!sent.ok) return sent;
      const swap = `${SCRIPT_PREAMBLE}cp -p "${KEY}" "${KEY}.locked" && mv "${KEY}.skep" "${KEY}" && sync\n`;
      const swapped = await run(cluster, machine, swap, FILE_TIMEOUT_MS, signal);
      return swapped.ok ? ok(true) : swapped;
    },
    async managed(machine, signal, cluster) {
      const certificate = await readRemoteFile(cluster, machine, '$root/swarm/certificates/swarm-node.crt', signal);
      return certificate !== null && isManagerCertificate(certificate);
    },
    async hasLockedKeys(machine, signal, cluster) {
      const key = await readRemoteFile(cluster, machine, KEY, signal);
      return key !== null && isLocked(key);
    },
    async resetAndStart(cluster, machine, signal) {
      const retired = await run(cluster, machine, RETIRE_STATE, FILE_TIMEOUT_MS, signal);
      return retired.ok ? run(cluster, machine, startScript, START_STOP_TIMEOUT_MS, signal) : retired;
    },
  };
}
