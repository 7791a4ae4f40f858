import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { CheckUp } from '../../../model/hosts/check-up.ts';
import { freeAddressesIn } from '../../../model/network/addresses.ts';
import { lowNetworks } from '../../../model/network/low-networks.ts';
import { networkRemediationsOf } from '../../../model/network/remediations.ts';
import type { SwarmNetworks } from '../../../model/network.ts';
import { plural } from '../../../report/words.ts';
import { unpinnedServices } from './check-services.ts';
import type { SwarmFinding } from './finding.ts';

/** Checks connectivity between containers. Docker reports everything as healthy even when it is broken. */
export function checkSwarmNetwork(seen: CheckUp): readonly SwarmFinding[] {
  const { networks, faults, servers: checked } = seen;
  const homes = new Map(unpinnedServices(seen).map(({ service, dataOn }) => [service.id, dataOn]));
  const bad = faults.map((fault): SwarmFinding => {
    const cures = networkRemediationsOf(fault, networks, (service) => homes.get(service) ?? null);
    return { check: 'network', level: 'trouble', saw: fault.saw, effect: fault.effect, cures };
  });
  const asked = checked.flatMap(({ network: found }) => found ?? []);
  const open = new Set(
    checked.flatMap(({ node, network: found }) =>
      (found?.ways ?? []).flatMap(({ to, is }) => (is === 'open' ? [[node, to].sort().join(' ')] : [])),
    ),
  );
  const lacksNone = asked.every(({ names, entries }) => names.length + entries.length === 0);
  const named = new Set(asked.flatMap(({ resolved = [] }) => resolved)).size;
  const isFine = (kind: RegExp): boolean => !faults.some((fault) => kind.test(fault.kind));
  return [
    ...bad,
    ...checkAddressExhaustion(networks),
    ...(open.size > 0 && isFine(/Packets|Connections|Encrypted/)
      ? [
          {
            check: 'network',
            level: 'ok',
            saw: `connectivity verified on ${plural(open.size, 'path')} between servers`,
          } as const,
        ]
      : []),
    ...(named > 0 && lacksNone
      ? [{ check: 'network', level: 'ok', saw: `${plural(named, 'service')} resolved by DNS` } as const]
      : []),
  ];
}

/** Reports networks that are running out of IP addresses. */
function checkAddressExhaustion(swarm: SwarmNetworks): readonly SwarmFinding[] {
  return lowNetworks(swarm).map(({ name, size, isFull }): SwarmFinding => {
    const network = swarm.networks.find((one) => one.name === name);
    const { services = 0, tasks = 0, servers = 0 } = network?.used ?? {};
    const left = Math.max(0, network ? freeAddressesIn(network) : 0);
    const used = [plural(services, 'service'), plural(tasks, 'task'), plural(servers, 'server')].join(', ');
    return {
      check: 'addresses',
      level: isFull ? 'trouble' : 'warning',
      saw: `the network ${name} is ${isFull ? 'full' : 'nearly full'}: ${left} of ${size} addresses are free (${used})`,
      effect: 'Without a free address, new tasks wait or are rejected, and Docker does not report the cause.',
      cures: [
        { to: 'run fewer tasks on this network, or create a larger one: --subnet with /22 has 1021 addresses' },
        {
          to: 'then move services to the new network, which restarts their tasks',
          type: REMEDIATION_COMMANDS.leaveNetwork('SERVICE', name),
        },
      ],
    };
  });
}
