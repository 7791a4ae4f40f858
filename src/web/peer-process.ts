import { readlinkSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { endianness } from 'node:os';
import { join } from 'node:path';
import { mapLimit } from '../base/concurrency.ts';

/** The peer process of a loopback connection. */
export interface PeerProcess {
  /** Human-readable, e.g. `nginx of user 33`. */
  readonly who: string;
  /** Whether the process may be a proxy that forwards others' requests. */
  readonly isForOthers: boolean;
}

export type FindPeerProcess = (socket: Connection) => Promise<PeerProcess>;
type Connection = Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

/** An entry of `/proc/net/tcp`. Addresses are hex in network byte order, and IPv4 addresses always have four bytes. */
interface TcpSocket {
  readonly local: string;
  readonly remote: string;
  readonly listens: boolean;
  readonly uid: number;
  readonly inode: string;
}

interface Process {
  readonly pid: string;
  readonly parent: string;
  /** Truncated to 15 characters. */
  readonly name: string;
  readonly uid: number;
}

/** Proxies that add no forwarding header by default. Others are detected by their open port. */
const PROXY = /^(nginx|haproxy|socat|stunnel4?|ssh)$/;
/**
 * Processes that have an open port but do not expose this UI on it: they only scrape `/metrics`. sshd forwards only for
 * users who can log in.
 */
const KNOWN_NON_PROXY = /^(prometheus|vmagent|alloy|grafana-agent|telegraf|otelcol|netdata|sshd)/;
const READ_CONCURRENCY = 32;

/**
 * Distinguishes local users and scripts from a local proxy. The request itself cannot, since a proxy may send exactly
 * what a browser sends. Without Linux's `/proc`, every process is treated as a possible proxy.
 */
export function createFindPeerProcess(proc = '/proc'): FindPeerProcess {
  const known = new WeakMap<Connection, Promise<PeerProcess>>();
  return (connection) => {
    const found = known.get(connection) ?? find(proc, connection);
    known.set(connection, found);
    return found;
  };
}

async function find(proc: string, connection: Connection): Promise<PeerProcess> {
  const read = (name: string) => readFile(join(proc, 'net', name), 'latin1').catch(() => '');
  const sockets = (await Promise.all(['tcp', 'tcp6'].map(read))).flatMap(readSockets);
  const local = formatEndpoint(connection.remoteAddress, connection.remotePort);
  const remote = formatEndpoint(connection.localAddress, connection.localPort);
  const socket = sockets.find((each) => each.local === local && each.remote === remote);
  if (!socket) return { who: 'a program', isForOthers: true };
  const { uid, inode } = socket;
  // Newest first, since a script will have just started.
  const pids = (await readdir(proc)).filter((name) => /^\d+$/.test(name)).sort((one, other) => +other - +one);
  const hidden = new Set<string>();
  for (const pid of pids) {
    const held = await inodesOf(join(proc, pid, 'fd'));
    if (held === null) hidden.add(pid);
    if (!held?.includes(inode)) continue;
    const name = (await readProcess(proc, pid))?.name ?? 'a program';
    const isForOthers = PROXY.test(name) || (!KNOWN_NON_PROXY.test(name) && isExternallyReachable(held, sockets));
    return { who: `${name} of user ${uid}`, isForOthers };
  }
  const all = await mapLimit(pids, READ_CONCURRENCY, (pid) => readProcess(proc, pid));
  return classifyByUser(
    uid,
    all.filter((each) => each !== null),
    hidden,
  );
}

/**
 * Whether other hosts can reach a process with these sockets: it listens on a non-loopback address, or has a connection
 * on such a port.
 */
function isExternallyReachable(held: readonly string[], sockets: readonly TcpSocket[]): boolean {
  const portOf = ({ local }: TcpSocket) => local.split(':')[1];
  const open = new Set(sockets.filter(({ listens, local }) => listens && !LOOPBACK.test(local)).map(portOf));
  return sockets.some((each) => held.includes(each.inode) && open.has(portOf(each)));
}

/** The peer is one of this user's `hidden` processes, and only root and that user can see which. */
function classifyByUser(uid: number, all: readonly Process[], hidden: ReadonlySet<string>): PeerProcess {
  const own = all.filter((each) => each.uid === uid && hidden.has(each.pid));
  // A process with children delegates to them, as nginx does. ssh is excluded because it has many other uses.
  const proxy = own.find(
    ({ pid, name }) => PROXY.test(name) && name !== 'ssh' && !all.some(({ parent }) => parent === pid),
  );
  const isKnown = own.length > 0 && (isHumanUser(uid) || own.every(({ name }) => KNOWN_NON_PROXY.test(name)));
  return { who: `${proxy?.name ?? 'a program'} of user ${uid}`, isForOthers: proxy !== undefined || !isKnown };
}

/** Daemons run as system users (login.defs), as `nobody`, or as systemd's `DynamicUser` users. */
const isHumanUser = (uid: number): boolean => uid === 0 || (uid >= 1_000 && !(uid >= 61_184 && uid <= 65_534));

const LOOPBACK = /^(7f.{6}|0{31}1):/;

/** Formats an endpoint as in `TcpSocket`. Called only with loopback addresses. */
function formatEndpoint(address = '', port = 0): string {
  const v4 = address.replace(/^::ffff:/i, '');
  const bytes = v4.includes('.') ? Buffer.from(v4.split('.').map(Number)).toString('hex') : '1'.padStart(32, '0');
  return `${bytes}:${port}`;
}

function readSockets(table: string): readonly TcpSocket[] {
  return table.split('\n').flatMap((line) => {
    const [, local, remote, state, , , , uid, , inode] = line.trim().split(/\s+/);
    // A socket with inode 0 is no longer held by any process.
    if (!local?.includes(':') || !remote || !inode || inode === '0') return [];
    return {
      local: parseEndpoint(local),
      remote: parseEndpoint(remote),
      listens: state === '0A',
      uid: Number(uid),
      inode,
    };
  });
}

/** The kernel prints 32-bit words in host byte order. */
function parseEndpoint(text: string): string {
  const [address = '', port = ''] = text.split(':');
  const bytes = Buffer.from(address, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return `${bytes.toString('hex').replace(/^0{20}f{4}/, '')}:${Number.parseInt(port, 16)}`;
}

/** Null if the process has exited. */
async function readProcess(proc: string, pid: string): Promise<Process | null> {
  const status = await readFile(join(proc, pid, 'status'), 'utf8').catch(() => '');
  const [, name] = /^Name:\t(.*)$/m.exec(status) ?? [];
  const [, parent = ''] = /^PPid:\t(\d+)$/m.exec(status) ?? [];
  // The last of the four UIDs is the file system UID.
  const [, uid] = /^Uid:.*\t(\d+)$/m.exec(status) ?? [];
  return name === undefined ? null : { pid, parent, name, uid: Number(uid) };
}

/** The inodes of a process's sockets. Null if skep may not read them. */
async function inodesOf(folder: string): Promise<readonly string[] | null> {
  const files = await readdir(folder).catch(() => null);
  if (files === null) return null;
  return files.flatMap((file) => {
    try {
      // These links are in memory. Awaiting each one costs five times as much.
      return /^socket:\[(\d+)\]$/.exec(readlinkSync(join(folder, file)))?.[1] ?? [];
    } catch {
      return []; // closed in the meantime
    }
  });
}
