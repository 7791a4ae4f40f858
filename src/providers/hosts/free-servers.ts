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
export async function inspectServers(
  servers: readonly string[],
  options: SshSettings,
  tunnels: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly FreeServer[]> {
  async function infoOf(target: SshTarget): Promise<FreeEngine> {
    const engine = createEngine({ clock, poolSize: 1, connect: (inner) => tunnels.connect(target, inner) });
    try {
      const info = await engine.call<ExtendedInfo>({ method: 'GET', path: '/info', limitMs: PROBE_TIMEOUT_MS }, signal);
      return {
        hostname: info.Name ?? target.ssh,
        version: info.ServerVersion,
        isInSwarm: info.Swarm.NodeID !== '',
        isLiveRestoring: info.LiveRestoreEnabled === true,
        aheadMs: (Date.parse(info.SystemTime ?? '') || clock.now()) - clock.now(),
        address: await tunnels.addressOf(target, signal),
        unreachablePorts: null,
      };
    } finally {
      engine.close();
    }
  }

  const probed = await Promise.all(
    servers.map(async (ssh) => {
      const target = await tunnels.connectFirstTime({ ssh, hostKey: null, options }, signal);
      return { target, info: await tryEngineCall(ssh, signal, () => infoOf(target)) };
    }),
  );
  const addresses = probed.flatMap(({ info }) => (info.ok ? info.value.address : []));
  return Promise.all(
    probed.map(async ({ target, info }): Promise<FreeServer> => {
      const { ssh } = target;
      if (!info.ok) return { ssh, error: detailOf(info.problem), engine: null };
      const others = addresses.filter((address) => address !== info.value.address);
      const script = portsScript(others.flatMap((address) => PORTS.map((port) => ({ address, port }))));
      const output = await tryEngineCall(ssh, signal, () =>
        tunnels.runAsUser(target, script, PROBE_TIMEOUT_MS, signal),
      );
      return {
        ssh,
        error: null,
        engine: { ...info.value, unreachablePorts: output.ok ? parsePorts(output.value) : null },
      };
    }),
  );
}

/** Prints one line with all ports that do not respond, or nothing if the server has no tool to test them. */
const portsScript = (ports: readonly TcpPort[]): string => `${TCP_PROBE}
select_tcp_tool
[ -n "$tcp" ] || exit 0
echo unanswered $({
${ports.map(({ address, port }) => `{ responds ${address} ${port} || echo ${address}/${port}; } &`).join('\n')}
wait; })
`;

function parsePorts(line: string): readonly TcpPort[] | null {
  const [head, ...ports] = line.trim().split(/\s+/);
  if (head !== 'unanswered') return null;
  return ports.map((entry) => {
    const [address = '', port] = entry.split('/');
    return { address, port: Number(port) };
  });
}
