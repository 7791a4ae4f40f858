import { readFile } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { badInput, CliError } from '../../base/exit.ts';
import type { MachineId } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ClusterSession } from '../cluster-session.ts';
import type { DialogDeps } from '../dialog.ts';

/** As `docker swarm unlock-key` prints it. */
const UNLOCK_KEY = /SWMKEY-1-[\w+/]+/;
/** The two PEM markers of a private key that autolock has encrypted. */
const ENCRYPTED_PEM_MARKERS = ['-----BEGIN ENCRYPTED', 'Proc-Type: 4,ENCRYPTED'];

/** The file may contain the whole output of `docker swarm unlock-key`. */
export async function readUnlockKey(path: string): Promise<string> {
  const [key] = UNLOCK_KEY.exec(await readFile(path, 'utf8')) ?? [];
  if (key === undefined) throw badInput(`${path} contains no unlock key (SWMKEY-1-…)`);
  return key;
}

/**
 * Decrypts the keys on the manager's disk, and changes nothing if the unlock key is wrong. Returns the lock state to
 * pass to the controller.
 */
export async function unlock(
  { provider, ref }: ClusterSession,
  machine: MachineId,
  unlockKey: string,
  { signal }: DialogDeps,
): Promise<{ readonly wasLocked?: true }> {
  const unlocked = await provider.infrastructure.unlockManager(ref, machine, unlockKey, signal);
  if (!unlocked.ok) throw new CliError(`${machine}: ${describeProblem(unlocked.problem)}`);
  return unlocked.value ? { wasLocked: true } : {};
}

/** Whether the tar of a manager's swarm state is encrypted by autolock. */
export async function isLocked(state: Readable): Promise<boolean> {
  let tail = '';
  for await (const chunk of state) {
    const text = tail + (chunk as Buffer).toString('latin1');
    if (ENCRYPTED_PEM_MARKERS.some((marker) => text.includes(marker))) return true;
    tail = text.slice(-32);
  }
  return false;
}
