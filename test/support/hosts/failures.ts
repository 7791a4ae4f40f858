import { loadavg } from 'node:os';
import { eventually } from '../engine/docker-oracle.ts';
import { reportOn, UNIT } from './installed.ts';
import type { ManagersSite } from './managers.ts';

/** Faults for a swarm on which skep is installed, and what its copies did about them. */

const RECEIVER_PORT = 9_911;
const RECEIVER = `require("http").createServer(async (request, response) => {
  let body = ""; for await (const chunk of request) body += chunk;
  require("fs").appendFileSync("/host/received", request.url + " " + body + "\\n"); response.end();
}).listen(${RECEIVER_PORT}, "127.0.0.1")`;

/** Each copy notifies a receiver on its own server, which a partition does not cut off. */
export const NOTIFY_FILE = `json http://127.0.0.1:${RECEIVER_PORT}/alert\nheartbeat http://127.0.0.1:${RECEIVER_PORT}/ping\n`;

export async function startReceiver({ hosts }: ManagersSite, server: string): Promise<void> {
  const unit =
    '[Service]\nExecStart=/opt/skep-controller/current/node /host/receiver.js\n[Install]\nWantedBy=multi-user.target\n';
  const script = `printf %s "$1" >/host/receiver.js; printf %s "$2" >/etc/systemd/system/receiver.service
    touch /host/received; systemctl -q enable --now receiver`;
  await hosts.on(server, 'sh', '-ec', script, 'sh', RECEIVER, unit);
}

export const receivedOn = ({ hosts }: ManagersSite, server: string): Promise<string> =>
  hosts.on(server, 'cat', '/host/received');

export interface LoggedEvent {
  readonly code: string;
  readonly text: string;
  /** In ms since the epoch. All servers share this machine's clock. */
  readonly at: number;
}

export async function logOn({ hosts }: ManagersSite, server: string, since = 0): Promise<readonly LoggedEvent[]> {
  const text = await hosts.on(server, 'journalctl', '-u', UNIT, '-o', 'cat', `--since=@${Math.floor(since / 1_000)}`);
  const events = text.split('\n').flatMap((line) => (line.startsWith('{') ? JSON.parse(line) : []));
  return events.map(({ code, text, time }) => ({ code, text, at: Date.parse(time) })).filter(({ at }) => at >= since);
}

/** Waits until one of the servers acquires the lease after `since`. */
export const nextLeader = (site: ManagersSite, servers: readonly string[], since: number) =>
  eventually(`one of ${servers.join(', ')} acquires the lease`, 90_000, async () => {
    for (const machine of servers) {
      const acquired = (await logOn(site, machine, since)).find(({ code }) => code === 'SKP401');
      if (acquired) return { machine, at: acquired.at };
    }
    return null;
  });

/** Waits until one copy leads and the others could take over. Returns the leader. */
export const settled = (site: ManagersSite, servers: readonly string[], limitMs = 120_000): Promise<string> =>
  eventually('one copy leads and the others stand by', limitMs, async () => {
    const reports = await Promise.all(servers.map((server) => reportOn(site, server)));
    const leaders = reports.filter((report) => report?.role === 'leader');
    const isReady = reports.every((report) => report?.problem === null && report.leader === leaders[0]?.machine);
    if (leaders.length === 1 && isReady) return leaders[0]?.machine ?? null;
    throw new Error(JSON.stringify(reports.map((report) => report && [report.role, report.leader, report.problem])));
  });

export async function raftLeaderOn({ hosts }: ManagersSite, server: string): Promise<string> {
  const nodes = await hosts.docker(server, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}');
  return /(\S+) Leader/.exec(nodes)?.[1] ?? '';
}

/** Drops all packets to and from the other servers, or stops doing so. Returns the time of the change. */
export async function setCutOff(
  { hosts }: Pick<ManagersSite, 'hosts'>,
  server: string,
  isCutOff: boolean,
): Promise<number> {
  const flag = isCutOff ? '-I' : '-D';
  const script = `date +%s%3N; iptables ${flag} INPUT -i eth0 -j DROP; iptables ${flag} OUTPUT -o eth0 -j DROP`;
  return Number(await hosts.on(server, 'sh', '-ec', script));
}

/** Cuts the server off first, so that no closed connection announces its death. Returns the time of the cut. */
export async function cutPower(site: ManagersSite, server: string): Promise<number> {
  const at = await setCutOff(site, server, true);
  await site.powerOff(server);
  return at;
}

/** Prints a figure with the load, which inflates it. */
export const printFigure = (what: string, ms: number): void =>
  void process.stderr.write(`FIGURE ${what}: ${(ms / 1_000).toFixed(1)} s (load ${loadavg()[0]?.toFixed(0)})\n`);

/** Prints the end of each copy's log. */
export async function printLogs(site: ManagersSite, servers: readonly string[]): Promise<void> {
  for (const server of servers) {
    const events = await logOn(site, server).catch(() => []);
    const lines = events.slice(-30).map(({ at, text }) => `${server} ${new Date(at).toISOString()} ${text}\n`);
    process.stderr.write(lines.join(''));
  }
}
