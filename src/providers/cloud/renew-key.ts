import { ok } from '../../base/result.ts';
import { oneLine, tryEngineCall } from '../../docker/problems.ts';
import { isCompleteHostKey } from '../../model/hosts/host-key.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type AsyncResult, refused } from '../../model/problem.ts';
import { ScriptFailed } from '../remote/ssh/run-script.ts';
import { sshTargetOf } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import type { Swarm } from '../swarm-control.ts';
import { type ClaimStore, withHostKey } from './claim-store.ts';
import type { SshList } from './ssh-list.ts';

const KEYGEN_TIMEOUT_MS = 30_000;

/**
 * Generates a second host key, whose private key never leaves the machine, and prints its public key last. The initial
 * key remains, so that skep can log in after losing its persisted state.
 */
const SCRIPT = `key=/etc/ssh/ssh_host_ed25519_key
[ -e $key.pub ] || { rm -f $key; ssh-keygen -q -t ed25519 -N '' -f $key; } || exit 1
for each in ssh sshd; do systemctl -q is-active $each && systemctl reload $each; done >/dev/null 2>&1
cut -d ' ' -f 1,2 $key.pub
`;

/**
 * On many clouds, containers can read their machine's user data, which contains the initial host key. A machine
 * therefore switches to a key that it generated itself before it initializes or joins a swarm.
 */
export function withHostKeyRotation(
  swarm: Swarm,
  { sshMachines, idOf }: SshList,
  tunnels: Tunnels,
  claimStore: ClaimStore,
): Swarm {
  async function renew(cluster: ClusterName, machine: MachineId, signal: AbortSignal): AsyncResult {
    const sshMachine = sshMachines.find(cluster, machine);
    const claim = (await claimStore.read(cluster))?.claims.find(({ name }) => name === machine);
    if (sshMachine === null || claim === undefined || claim.hostKey !== undefined) return ok(undefined);
    // A later listing may select a different machine with this name.
    const id = idOf(cluster, machine);
    const key = await tunnels.run(sshTargetOf(sshMachine), SCRIPT, KEYGEN_TIMEOUT_MS, signal);
    if (!isCompleteHostKey(key)) return refused(`${machine} did not generate a host key: ${oneLine(key)}`);
    await claimStore.change(cluster, (stored) => withHostKey(stored, machine, key, id));
    const entries = sshMachines
      .of(cluster)
      .map(({ line }) => (line.name === machine ? { ...line, hostKey: key } : line));
    sshMachines.declare(cluster, { ssh: sshMachine.ssh, machines: entries });
    return ok(undefined);
  }

  async function afterRotation(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
    work: () => AsyncResult,
  ): AsyncResult {
    const renewed = await tryEngineCall(
      machine,
      signal,
      () => renew(cluster, machine, signal),
      (error) =>
        error instanceof ScriptFailed
          ? { kind: 'refused', field: null, detail: `${machine}: ${oneLine(error.message)}` }
          : null,
    );
    const result = renewed.ok ? renewed.value : renewed;
    return result.ok ? work() : result;
  }

  return {
    ...swarm,
    init: (ref, machine, options, signal) =>
      afterRotation(ref.cluster, machine, signal, () => swarm.init(ref, machine, options, signal)),
    join: (ref, machine, through, signal) =>
      afterRotation(ref.cluster, machine, signal, () => swarm.join(ref, machine, through, signal)),
  };
}
