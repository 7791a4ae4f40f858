import { CliError } from '../../base/exit.ts';
import { NotReached } from '../../docker/not-reached.ts';
import type { ServerAccess } from '../../install/managers/server-scripts.ts';
import { SKEP } from '../../model/commands.ts';
import { fingerprint, VERIFY_HOST_KEY_HINT } from '../../model/hosts/host-key.ts';
import type { UnreachableServer } from '../../model/hosts/unreachable-cause.ts';
import type { Paths } from '../../model/paths.ts';
import type { ServerEntry } from '../../providers/servers.ts';
import { printable } from '../../report/printable.ts';
import { documentFor, type InitDeps } from './connect.ts';
import type { InitFacts } from './facts.ts';

/** Finds out what responds at the address of the server that `--replace` names. Changes nothing. */

export interface Inspection {
  readonly cluster: Pick<InitFacts, 'name' | 'located' | 'ssh' | 'owner'>;
  /** The name of the lost server. */
  readonly name: string;
  /** The SSH destination of the new server. */
  readonly destination: string;
  readonly paths: Paths;
  readonly context: InitDeps;
}

/** Longer than ssh's own timeouts through a bastion, whose errors tell a dead server from a dead bastion. */
const LOGIN_TIMEOUT_MS = 60_000;

/** Returns why the login failed, or null. */
export function tryLogin({ servers, signal }: ServerAccess, id: string): Promise<UnreachableServer | null> {
  return servers.run(id, { script: 'true', limitMs: LOGIN_TIMEOUT_MS, asUser: true }, signal).then(
    () => null,
    (error: Error) => {
      signal.throwIfAborted();
      return { id, detail: error.message, ...(error instanceof NotReached && { silence: error.unreachableCause }) };
    },
  );
}

/** The keys at the lost server's destination and at the new one's. Equal keys reveal one server under any alias. */
export async function scanKeys({ cluster, destination, paths, context }: Inspection, lost: ServerEntry) {
  const entries = [lost.ssh, destination].map((ssh) => ({ name: ssh, ssh, hostKey: null, address: null }));
  const provider = await context.provider('hosts', cluster.owner, paths);
  const shown = await provider
    .hostKeys?.(documentFor(cluster, entries, paths), [...new Set([lost.ssh, destination])], context.signal)
    .finally(() => provider.close());
  return entries.map(({ name }) => shown?.find(({ machine }) => machine === name)?.key ?? null);
}

/** A changed key looks the same as an intercepted connection, so `--yes-i-know` does not answer this question. */
export async function confirmHostKey(
  { cluster, name, context }: Inspection,
  key: string,
  recorded: string | null,
): Promise<void> {
  const replaced = recorded === null ? '' : `, instead of ${fingerprint(recorded)}`;
  context.print([
    printable(`The server at the address of ${name} has a new host key: ${fingerprint(key)}${replaced}`),
    VERIFY_HOST_KEY_HINT,
  ]);
  const answer = await context.confirm('Type yes to trust this key', 'yes');
  if (answer === 'confirmed') return;
  const hint =
    answer === 'no-terminal' ? ` In a script, first accept the key with: ${SKEP.trust(cluster.name, name)}` : '';
  throw new CliError(`The new host key was not accepted. Nothing was changed.${hint}`);
}
