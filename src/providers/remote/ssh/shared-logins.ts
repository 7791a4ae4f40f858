import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../base/clock.ts';
import { createLogins, type Master, type Masters } from './log-in.ts';
import type { SshTarget } from './ssh-args.ts';

export interface SharedLogins extends Masters {
  /** Closes the connections, so that the next step logs in again. */
  logOut(): Promise<void>;
  close(): Promise<void>;
}

const keyOf = ({ ssh, options: { user, identityFile, config, jump } }: SshTarget): string =>
  JSON.stringify([ssh, user, identityFile, config, jump]);

/**
 * One SSH connection per server for a whole command. `ufw limit ssh` rejects an address at its
 * sixth connection within 30 seconds.
 */
export function createSharedLogins(clock: Clock, spawn?: Parameters<typeof createLogins>[2]): SharedLogins {
  const closing = new AbortController();
  setMaxListeners(0, closing.signal); // there is one listener for each server
  const logins = createLogins(clock, closing.signal, spawn);
  const masters = new Map<string, Promise<Master>>();

  function logIn(key: string, requested: SshTarget, isFirstContact: boolean): Promise<Master> {
    closing.signal.throwIfAborted();
    // The connection outlives the installation of Docker.
    const target = { ...requested, mayUseClient: true } as const;
    const opening = isFirstContact
      ? logins.openRecordingKey(target)
      : logins.open(target).then((tunnel) => ({ tunnel, hostKey: target.hostKey }));
    const forget = (): void => void (masters.get(key) === opening && masters.delete(key));
    opening.then(({ tunnel }) => tunnel.ended).then(forget, forget);
    masters.set(key, opening);
    return opening;
  }

  async function logOut(): Promise<void> {
    const open = [...masters.values()];
    masters.clear();
    for (const master of await Promise.allSettled(open)) if (master.status === 'fulfilled') master.value.tunnel.close();
  }

  return {
    async masterOf(target, isFirstContact) {
      const master = await (masters.get(keyOf(target)) ?? logIn(keyOf(target), target, isFirstContact));
      if (target.hostKey === null || target.hostKey === master.hostKey) return master;
      // As when known_hosts has verified the first login, and the spec has gained the key since.
      const pinned = `${keyOf(target)} ${target.hostKey}`;
      return masters.get(pinned) ?? logIn(pinned, target, false);
    },
    logOut,
    async close() {
      closing.abort(new Error('closed'));
      await logOut();
      await logins.close();
    },
  };
}
