import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { portsToProbe } from '../../../model/network/ports.ts';
import type { SwarmFinding } from './finding.ts';

/** Lists the servers on which each published port answered, and those for which neither a probe nor a fault tells. */
export function checkPublishedPorts({ networks, faults, ports = [] }: SwarmInspection): readonly SwarmFinding[] {
  const answering = new Map<string, string[]>();
  const unverified = new Map<string, string[]>();
  for (const { id, name } of networks.servers.filter(({ isReady }) => isReady))
    for (const { port, service } of portsToProbe(id, networks)) {
      const result = ports.find((status) => status.server === id && status.port === port);
      if (faults.some(({ key }) => key === result?.cause)) continue;
      const group = result?.isAnswering ? answering : unverified;
      const label = `${port} (${service.name})`;
      group.set(label, [...(group.get(label) ?? []), name]);
    }
  const reason = networks.servers.length === 1 ? 'the probe needs a second server' : 'the probes had no clear result';
  return [
    ...byServers(answering).map(([servers, labels]): SwarmFinding => {
      const saw = labels.length === 1 ? `port ${formatList(labels)} answers` : `ports ${formatList(labels)} answer`;
      return { check: 'network', level: 'ok', saw: `published ${saw} on ${servers}` };
    }),
    ...byServers(unverified).map(([servers, labels]): SwarmFinding => {
      const saw = `not verified on ${servers} (${reason}): published ${labels.length === 1 ? 'port' : 'ports'} ${formatList(labels)}`;
      return { check: 'network', level: 'warning', saw };
    }),
  ];
}

/** Groups the ports that have the same servers. */
function byServers(serversByPort: ReadonlyMap<string, string[]>): readonly (readonly [string, readonly string[]])[] {
  const groups = new Map<string, string[]>();
  for (const [label, names] of [...serversByPort].sort(([a], [b]) => Number.parseInt(a, 10) - Number.parseInt(b, 10))) {
    const servers = formatList(names.sort());
    groups.set(servers, [...(groups.get(servers) ?? []), label]);
  }
  return [...groups];
}
