import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import { ConnectionClosedError, createJsonLinesClient, type JsonLinesClient } from '../../../base/json-lines.ts';
import { shellQuote } from '../../../base/shell-quote.ts';
import { createEngine } from '../../../docker/engine.ts';
import type { HostEntry } from '../../../model/cluster-spec/hosts-schema.ts';
import type { InstalledLayout } from '../../../model/installed/layout.ts';
import { type CallCopy, MAX_MESSAGE_BYTES } from '../../../model/installed/protocol.ts';
import { readRecord } from '../../../model/read-record.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { OtherManagers } from '../../installed.ts';
import { readCopy } from '../../remote/copies.ts';
import { streamBySsh } from '../../remote/ssh/port-by-ssh.ts';
import { runSsh } from '../../remote/ssh/run-ssh.ts';
import { multiplexArgs, type SshTarget } from '../../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../../remote/ssh/tunnels.ts';
import { KEY_REVOKED } from './revoke-keys.ts';

const FORWARD_TIMEOUT_MS = 5_000;

/**
 * A manager's copy must be reachable while its Docker is not, hence `mayUseClient`.
 * @param lastEntry is used if the server has left the spec
 */
export function targetOn(machine: string, { spec }: ClusterRecord, lastEntry?: HostEntry): SshTarget {
  const { hosts } = spec.spec;
  const entry = hosts?.machines.find(({ name }) => name === machine) ?? lastEntry;
  if (!hosts || !entry) throw new Error(`${machine} has no entry in spec.hosts.machines`);
  return { name: machine, ssh: entry.ssh, hostKey: entry.hostKey, options: hosts.ssh, mayUseClient: true };
}

/** Reaches the other copies by forwarding their sockets over SSH, so that they need no port and no credentials. */
export function createOtherManagers(
  tunnels: Tunnels,
  layout: InstalledLayout,
  lastEntryOf: (machine: string) => HostEntry | undefined,
  clock: Clock,
): OtherManagers & { close(): void } {
  /** By machine. A client lasts as long as its SSH connection. */
  const clients = new Map<string, { readonly control: string; readonly client: JsonLinesClient }>();

  async function forwarded(control: string, signal: AbortSignal): Promise<Duplex> {
    const socket = `${control}.copy`;
    // ssh ignores a request for a forwarding that it already has.
    const args = ['-O', 'forward', '-L', `${socket}:${layout.socket}`, ...multiplexArgs(control)];
    const { code, stderr } = await runSsh(args, FORWARD_TIMEOUT_MS, { clock, signal });
    if (code !== 0) throw new Error(stderr.trim() || 'the ssh connection was just closed');
    const stream = connect(socket);
    await once(stream, 'connect', { signal });
    return stream;
  }

  const relayed = async (control: string): Promise<Duplex> =>
    streamBySsh([...multiplexArgs(control), shellQuote(layout.relay)], 'the relay exited');

  /**
   * Forwarding that the SSH server forbids looks like a copy that is not running. So a connection that closes without a
   * response switches to the other method, for the next request.
   */
  function createClient(machine: string, control: string): JsonLinesClient {
    let isRelayed = false;
    const client = createJsonLinesClient(
      (signal) => (isRelayed ? relayed(control) : forwarded(control, signal)),
      MAX_MESSAGE_BYTES,
    );
    return {
      close: client.close,
      call: (request, signal) =>
        client.call(request, signal).catch((error) => {
          if (!(error instanceof ConnectionClosedError)) throw error;
          isRelayed = !isRelayed;
          throw new Error(`skep does not respond on ${machine}`);
        }),
    };
  }

  return {
    copyOn: (machine, record) =>
      (async (request, signal) => {
        const control = await tunnels.controlPath(targetOn(machine, record, lastEntryOf(machine)), signal);
        let entry = clients.get(machine);
        if (entry?.control !== control) {
          entry?.client.close();
          entry = { control, client: createClient(machine, control) };
          clients.set(machine, entry);
        }
        return entry.client.call(request, signal);
      }) as CallCopy,
    async recordOn(machine, record, signal) {
      const target = targetOn(machine, record, lastEntryOf(machine));
      const engine = createEngine({ clock, poolSize: 1, connect: (inner) => tunnels.connect(target, inner) });
      try {
        const copy = await readCopy(engine, record, signal);
        const parsed = copy && readRecord(record.cluster, copy.text);
        return parsed?.ok ? parsed.value : null;
      } catch (error) {
        if (describeError(error).includes(KEY_REVOKED)) return 'revoked';
        throw error;
      } finally {
        engine.close();
      }
    },
    close() {
      for (const { client } of clients.values()) client.close();
    },
  };
}
