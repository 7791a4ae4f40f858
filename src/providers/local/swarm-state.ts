import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { ok, type Result } from '../../base/result.ts';
import { execIn } from '../../docker/exec-in.ts';
import { isStatus, tryEngineCall } from '../../docker/problems.ts';
import { onlyFileOf, tarOf } from '../../docker/tar.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { Infrastructure } from '../infrastructure.ts';
import { isLocked, isManagerCertificate, unlockKeyFile } from '../swarm/manager-key.ts';
import type { LocalMachinesOptions } from './machines.ts';
import { belongsToCluster, type Labels } from './names.ts';

/** Where an engine stores its swarm state (Docker documentation, "Back up the swarm"). */
const DATA_ROOT = '/var/lib/docker';
const SWARM_STATE_DIR = `${DATA_ROOT}/swarm`;
/**
 * Exists while an engine is in a swarm. Without it, the engine starts outside any swarm (moby,
 * daemon/cluster/utils.go).
 */
const MEMBERSHIP_FILE = `${SWARM_STATE_DIR}/docker-state.json`;
const CERTIFICATES_DIR = `${SWARM_STATE_DIR}/certificates`;
const KEY_FILE = 'swarm-node.key';
const CERTIFICATE = `${CERTIFICATES_DIR}/swarm-node.crt`;
/** Grace period for an engine to stop. Its tasks get 10 s each, in parallel. */
const GRACE_S = 30;
const STOP_TIMEOUT_MS = 60_000;
/** The Raft state alone is at least 64 MB, which takes 2 s (measured). The timeout allows for a slow disk. */
const COPY_TIMEOUT_MS = 10 * 60_000;

interface Container {
  readonly Config: { readonly Labels: Labels | null };
  readonly State: { readonly Running: boolean };
}

interface SwarmStates
  extends Pick<Infrastructure, 'stopMachine' | 'readSwarmState' | 'writeSwarmState' | 'unlockManager'> {
  /** Whether a machine whose engine is not in a swarm still has a manager's swarm state on disk. */
  managed(machine: MachineId, signal: AbortSignal): Promise<boolean>;
  /** Whether autolock encrypted the node's keys on its disk. */
  hasLockedKeys(machine: MachineId, signal: AbortSignal): Promise<boolean>;
}

/** Stops machines, and reads or writes the swarm state on the disks of stopped machines, as Docker documents it. */
export function createSwarmStates({ host, owner, forget, failpoint }: LocalMachinesOptions): SwarmStates {
  /** Whether the machine is running. Fails if it does not belong to the cluster. */
  async function isRunning(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<boolean, Problem>> {
    const path = `/containers/${machine}/json`;
    const inspection = await tryEngineCall(machine, signal, () =>
      host.call<Container>({ method: 'GET', path }, signal),
    );
    if (!inspection.ok) return inspection;
    const { Config, State } = inspection.value;
    return belongsToCluster(Config.Labels, owner, cluster, 'machine')
      ? ok(State.Running)
      : refused(`${machine} does not belong to this cluster`);
  }

  async function whenStopped<T>(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
    operation: () => Promise<Result<T, Problem>>,
  ): Promise<Result<T, Problem>> {
    const running = await isRunning(cluster, machine, signal);
    if (!running.ok) return running;
    return running.value ? refused(`${machine} is running: its engine must be stopped`) : operation();
  }

  function pathExists(machine: MachineId, path: string, signal: AbortSignal): Promise<boolean> {
    const call = { method: 'HEAD', path: `/containers/${machine}/archive`, query: { path } } as const;
    return host.call(call, signal).then(
      () => true,
      (error: unknown) => {
        if (isStatus(error, 404)) return false;
        throw error;
      },
    );
  }

  const readFile = async (machine: MachineId, path: string, signal: AbortSignal): Promise<string> => {
    const call = { method: 'GET', path: `/containers/${machine}/archive`, query: { path } } as const;
    return onlyFileOf(await buffer(await host.stream(call, signal)));
  };

  return {
    async managed(machine, signal) {
      if (!(await pathExists(machine, CERTIFICATE, signal))) return false;
      return isManagerCertificate(await readFile(machine, CERTIFICATE, signal));
    },

    async hasLockedKeys(machine, signal) {
      const path = `${CERTIFICATES_DIR}/${KEY_FILE}`;
      return (await pathExists(machine, path, signal)) && isLocked(await readFile(machine, path, signal));
    },

    async stopMachine({ cluster }, machine, setsAside, signal) {
      const running = await isRunning(cluster, machine, signal);
      if (!running.ok) return running;
      if (!running.value) return ok(undefined);
      forget(machine);
      const path = `/containers/${machine}/stop`;
      const call = { method: 'POST', path, query: { t: GRACE_S }, limitMs: STOP_TIMEOUT_MS } as const;
      return tryEngineCall(machine, signal, async () => {
        if (setsAside) {
          // Use a shell, because minimal images provide `mv` only as a part of it.
          const move = await execIn(host, machine, ['sh', '-c', 'mv -f "$0" "$0.aside"', MEMBERSHIP_FILE], signal);
          await finished(move.resume(), { writable: false });
          if (await pathExists(machine, MEMBERSHIP_FILE, signal))
            throw new Error(`${MEMBERSHIP_FILE} could not be renamed`);
        }
        failpoint('stop-machine:during');
        return host.call<void>(call, signal);
      });
    },

    readSwarmState: ({ cluster }, machine, signal) =>
      whenStopped(cluster, machine, signal, () => {
        const path = `/containers/${machine}/archive`;
        const call = { method: 'GET', path, query: { path: SWARM_STATE_DIR }, limitMs: COPY_TIMEOUT_MS } as const;
        return tryEngineCall(machine, signal, () => host.stream(call, signal));
      }),

    writeSwarmState: ({ cluster }, machine, state, signal) =>
      whenStopped(cluster, machine, signal, async () => {
        const hasState = await tryEngineCall(machine, signal, () => pathExists(machine, MEMBERSHIP_FILE, signal));
        if (!hasState.ok) return hasState;
        if (hasState.value) return refused(`${machine} already has swarm state`);
        const path = `/containers/${machine}/archive`;
        const query = { path: DATA_ROOT };
        const call = { method: 'PUT', path, query, body: state, limitMs: COPY_TIMEOUT_MS } as const;
        return tryEngineCall(machine, signal, () => host.call<void>(call, signal));
      }),

    async unlockManager({ cluster }, machine, unlockKey, signal) {
      const running = await isRunning(cluster, machine, signal);
      if (!running.ok) return running;
      const keyFile = await tryEngineCall(machine, signal, () =>
        readFile(machine, `${CERTIFICATES_DIR}/${KEY_FILE}`, signal),
      );
      if (!keyFile.ok) return keyFile;
      const decrypted = unlockKeyFile(keyFile.value, unlockKey);
      if (decrypted === null) return refused('the unlock key is incorrect');
      if (decrypted === keyFile.value) return ok(false);
      // Retain the encrypted key as a backup, in case the host crashes during the write.
      const body = tarOf({ [`${KEY_FILE}.locked`]: keyFile.value, [KEY_FILE]: decrypted }, 0o600);
      const path = `/containers/${machine}/archive`;
      const write = { method: 'PUT', path, query: { path: CERTIFICATES_DIR }, body } as const;
      const written = await tryEngineCall(machine, signal, () => host.call<void>(write, signal));
      return written.ok ? ok(true) : written;
    },
  };
}
