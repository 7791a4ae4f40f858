import { REMEDIATION_COMMANDS, UNNAMED_CLUSTER } from '../../../model/commands.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { freeAddressesIn } from '../../../model/network/addresses.ts';
import { lowNetworks } from '../../../model/network/low-networks.ts';
import { networkRemediationsOf } from '../../../model/network/remediations.ts';
import { hasBusyTimeouts, isNetworkNotice, type SwarmNetworks } from '../../../model/network.ts';
import { plural } from '../../../report/words.ts';
import { checkPublishedPorts } from './check-published-ports.ts';
import { unpinnedServices } from './check-services.ts';
import type { SwarmFinding } from './finding.ts';

/** Checks connectivity between containers. Docker reports everything as healthy even when it is broken. */
export function checkSwarmNetwork(inspection: SwarmInspection): readonly SwarmFinding[] {
  const { networks, faults, servers: checked } = inspection;
  const dataNodes = new Map(unpinnedServices(inspection).map(({ service, dataOn }) => [service.id, dataOn]));
  const faultFindings = faults.map((fault): SwarmFinding => {
    const remediations = networkRemediationsOf(fault, networks, (service) => dataNodes.get(service) ?? null);
    // These are only notices in the status, but some clients fail until they are fixed.
    const failsClients =
      fault.kind === 'PacketsTooLarge' || (fault.kind === 'SubnetOverlap' && fault.ports !== undefined);
    const level = fault.isUnverified || (isNetworkNotice(fault.kind) && !failsClients) ? 'warning' : 'trouble';
    return { check: 'network', level, saw: fault.saw, effect: fault.effect, remediations };
  });
  const probes = checked.flatMap(({ network: probe }) => probe ?? []);
  const openPaths = new Set(
    checked.flatMap(({ node, network: probe }) =>
      (probe?.ways ?? []).flatMap(({ to, is }) => (is === 'open' ? [[node, to].sort().join(' ')] : [])),
    ),
  );
  const hasOnlyOpenPaths = probes.every(
    (probe) => !hasBusyTimeouts(probe) && probe.ways.every(({ is }) => is === 'open'),
  );
  const hasNoMissingEntries = probes.every(({ names, entries }) => names.length + entries.length === 0);
  const resolvedCount = new Set(probes.flatMap(({ resolved = [] }) => resolved)).size;
  const hasNoFault = (kind: RegExp): boolean => !faults.some((fault) => kind.test(fault.kind));
  return [
    ...faultFindings,
    ...checkAddressExhaustion(networks),
    ...(openPaths.size > 0 && hasOnlyOpenPaths && hasNoFault(/Packets|Connections|Encrypted|Unencrypted/)
      ? [
          {
            check: 'network',
            level: 'ok',
            saw: `connectivity verified on ${plural(openPaths.size, 'path')} between servers`,
          } as const,
        ]
      : []),
    ...(resolvedCount > 0 && hasNoMissingEntries
      ? [{ check: 'network', level: 'ok', saw: `${plural(resolvedCount, 'service')} resolved by DNS` } as const]
      : []),
    ...checkPublishedPorts(inspection),
  ];
}

/** Reports networks that are running out of IP addresses. */
function checkAddressExhaustion(swarm: SwarmNetworks): readonly SwarmFinding[] {
  return lowNetworks(swarm).map(({ name, size, isFull }): SwarmFinding => {
    const network = swarm.networks.find((candidate) => candidate.name === name);
    const { services = 0, tasks = 0, servers = 0 } = network?.used ?? {};
    const free = Math.max(0, network ? freeAddressesIn(network) : 0);
    const used = [plural(services, 'service'), plural(tasks, 'task'), plural(servers, 'server')].join(', ');
    return {
      check: 'addresses',
      level: isFull ? 'trouble' : 'warning',
      saw: `the network ${name} is ${isFull ? 'full' : 'nearly full'}: ${free} of ${size} addresses are free (${used})`,
      effect: 'Without a free address, new tasks wait or are rejected, and Docker does not report the cause.',
      remediations: [
        {
          description: 'run fewer tasks on this network, or create a larger one: --subnet with /22 has 1021 addresses',
        },
        {
          description: 'then move services to the new network, which restarts their tasks',
          command: REMEDIATION_COMMANDS.leaveNetwork(UNNAMED_CLUSTER, 'SERVICE', name),
        },
      ],
    };
  });
}
