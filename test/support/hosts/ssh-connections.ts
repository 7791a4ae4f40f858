import type { Hosts } from './hosts.ts';

/** `ufw limit` rejects the sixth connection from one address within 30 seconds. */
const MAX_CONNECTIONS = 5;
const WINDOW_SECONDS = 30;

/** Makes sshd on hosts with systemd log every TCP connection, including those that never log in. */
export async function logConnections({ names, on }: Hosts): Promise<void> {
  const script = "printf '\\nLogLevel VERBOSE\\n' >>/host/config && systemctl restart ssh";
  await Promise.all(names.map((name) => on(name, 'sh', '-c', script)));
}

/** Describes each client that `ufw limit ssh` would have rejected since that time. Requires `logConnections`. */
export async function refusedByUfwLimit({ names, on }: Hosts, sinceMs: number): Promise<readonly string[]> {
  const start = Math.floor(sinceMs / 1000);
  const connections = new Map<string, number[]>();
  for (const name of names) {
    const log = await on(name, 'journalctl', '-u', 'ssh', '-o', 'short-unix', `--since=@${start}`);
    for (const [, time, client, server] of log.matchAll(/^([\d.]+) .* Connection from (\S+) port \d+ on (\S+)/gm)) {
      // ufw accepts everything on the loopback interface.
      if (client === server) continue;
      const pair = `${client} to ${name}`;
      connections.set(pair, [...(connections.get(pair) ?? []), Math.round(Number(time) - start)]);
    }
  }
  if (connections.size === 0) throw new Error('sshd logged no connection');
  if (process.env.SKEP_TEST_ECHO) console.error(connections);
  const exceedsLimit = (times: readonly number[]): boolean =>
    times.some((time, i) => (times[i + MAX_CONNECTIONS] ?? Number.POSITIVE_INFINITY) - time <= WINDOW_SECONDS);
  return [...connections].flatMap(([pair, times]) => (exceedsLimit(times) ? `${pair} at ${times.join(', ')} s` : []));
}
