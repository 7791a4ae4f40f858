import type { Clock } from '../../base/clock.ts';
import { createEngine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { FreeEngine, FreeServer, TcpPort } from '../../model/hosts/free-server.ts';
import { detailOf } from '../../model/problem.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import type { Info } from '../swarm/engine-view.ts';
import { TCP_PROBE } from '../swarm/network/tcp-probe.ts';

/** The TCP ports between swarm nodes. Nothing listens on them yet, so a refused connection counts as reachable. */
const PORTS = [2377, 7946];
const PROBE_TIMEOUT_MS = 20_000;

/** Additional fields that this file reads from `GET /info`. */
interface ExtendedInfo extends Info {
  readonly LiveRestoreEnabled?: boolean;
  readonly SystemTime?: string;
}

/** Checks whether servers that are not in a swarm could form one. Read-only. */
export async function lookAtServers(
  servers: readonly string[],
  options: SshSettings,
  tunnels: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly FreeServer[]> {
  async function infoOf(way: SshTarget): Promise<FreeEngine> {
    const engine = createEngine({ clock, keep: 1, connect: (inner) => tunnels.connect(way, inner) });
    try {
      const info = await engine.call<ExtendedInfo>({ method: 'GET', path: '/info', limitMs: PROBE_TIMEOUT_MS }, signal);
      return {
        hostname: info.Name ?? way.ssh,
        version: info.ServerVersion,
        isInSwarm: info.Swarm.NodeID !== '',
        isLiveRestoring: info.LiveRestoreEnabled === true,
        aheadMs: (Date.parse(info.SystemTime ?? '') || clock.now()) - clock.now(),
        address: await tunnels.addressOf(way, signal),
        unanswered: null,
      };
    } finally {
      engine.close();
    }
  }

  const met = await Promise.all(
    servers.map(async (ssh) => {
      const way = await tunnels.meet({ ssh, hostKey: null, options }, signal);
      return { way, seen: await tryEngineCall(ssh, signal, () => infoOf(way)) };
    }),
  );
  const addresses = met.flatMap(({ seen }) => (seen.ok ? seen.value.address : []));
  return Promise.all(
    met.map(async ({ way, seen }): Promise<FreeServer> => {
      const { ssh } = way;
      if (!seen.ok) return { ssh, trouble: detailOf(seen.problem), engine: null };
      const others = addresses.filter((address) => address !== seen.value.address);
      const script = portsScript(others.flatMap((address) => PORTS.map((port) => ({ address, port }))));
      const said = await tryEngineCall(ssh, signal, () => tunnels.runAsUser(way, script, PROBE_TIMEOUT_MS, signal));
      return { ssh, trouble: null, engine: { ...seen.value, unanswered: said.ok ? parsePorts(said.value) : null } };
    }),
  );
}

/** Prints one line with all ports that do not respond, or nothing if the server has no tool to test them. */
const portsScript = (ports: readonly TcpPort[]): string => `${TCP_PROBE}
[ -n "$tcp" ] || exit 0
echo unanswered $({
${ports.map(({ address, port }) => `{ responds ${address} ${port} || echo ${address}/${port}; } &`).join('\n')}
wait; })
`;

function parsePorts(line: string): readonly TcpPort[] | null {
  const [head, ...ports] = line.trim().split(/\s+/);
  if (head !== 'unanswered') return null;
  return ports.map((each) => {
    const [address = '', port] = each.split('/');
    return { address, port: Number(port) };
  });
}
