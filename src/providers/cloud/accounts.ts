import type { MachineListing, MachineSettings } from './program/protocol.ts';

/** Detects which cluster specs use the same cloud account, so that their clusters share one listing. */
export interface CloudAccounts {
  /** Returns a key for the account that these settings select. */
  of(program: string, settings: MachineSettings): string;
  /** Call this with each listing received for these settings. */
  learn(program: string, settings: MachineSettings, listing: MachineListing): void;
}

/**
 * A plugin lists all machines of an account, but its settings may select the account, or the region on clouds that list
 * per region. Two sets of settings therefore share a listing only once their listings have had a machine in common.
 */
export function createAccounts(): CloudAccounts {
  /** Account keys by plugin and settings. Set at the first non-empty listing. */
  const accountKeys = new Map<string, string>();
  /** The machine IDs of the last listing, by account key. */
  const machines = new Map<string, { readonly program: string; readonly ids: ReadonlySet<string> }>();
  const keyOf = (program: string, settings: MachineSettings): string => JSON.stringify([program, settings]);
  const of = (program: string, settings: MachineSettings): string => {
    const key = keyOf(program, settings);
    return accountKeys.get(key) ?? key;
  };
  return {
    of,
    learn(program, settings, listing) {
      const ids = new Set(listing.machines.map(({ id }) => id));
      if (ids.size === 0) return;
      const key = keyOf(program, settings);
      const isSame = ([account, other]: readonly [string, { program: string; ids: ReadonlySet<string> }]): boolean =>
        account !== key && other.program === program && [...other.ids].some((id) => ids.has(id));
      if (!accountKeys.has(key)) accountKeys.set(key, [...machines].find(isSame)?.[0] ?? key);
      machines.set(of(program, settings), { program, ids });
    },
  };
}
