import type { Duplex, Readable } from 'node:stream';
import type { HostEntry } from '../model/cluster-spec/hosts-schema.ts';

export type ServerEntry = Pick<HostEntry, 'name' | 'ssh' | 'hostKey'>;

interface ScriptRequest {
  /** A POSIX shell script. Other users of the server can see it, so secrets go in `input`. */
  readonly script: string;
  readonly limitMs: number;
  /** The script's stdin. Requires root. */
  readonly input?: Readable;
  /** Run as the login user instead of root. */
  readonly asUser?: true;
}

interface Session {
  /** Runs as root. Without a terminal, its stdin stays open until the connection closes. */
  readonly script: string;
  /** Receives the output. If null, the script is attached to this process's terminal. */
  readonly output: { stdout(text: string): void; stderr(text: string): void } | null;
}

/** Shell access to the servers of one cluster, by machine name. Every method rejects with a user-facing message. */
export interface Servers {
  /**
   * Makes a server reachable that the spec does not list. Has no effect if the name is known. With `isFormer`, only a
   * recorded host key is accepted: the entry's, or else the one in known_hosts.
   */
  add(entry: ServerEntry & { readonly isFormer?: true }): void;
  /** Returns the script's complete output. */
  run(machine: string, request: ScriptRequest, signal: AbortSignal): Promise<string>;
  /** Returns the script's exit code, or null if the connection was lost first. */
  attach(machine: string, session: Session, signal: AbortSignal): Promise<number | null>;
  /** Opens a TCP connection to a port on the server's loopback interface. */
  connect(machine: string, port: number, signal: AbortSignal): Promise<Duplex>;
  /** Prepares the command's connection for requests to the server's Docker, in the background. Those requests report a failure. */
  prepareEngine(machine: string): void;
  close(): Promise<void>;
}
