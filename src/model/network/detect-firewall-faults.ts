import { ON_SERVER } from '../commands.ts';
import type { NetworkFault, NetworkRemediation } from '../network.ts';
import { formatList } from './detect-faults.ts';
import { portOutcomesIn } from './ports.ts';
import {
  type InspectedServer,
  ingressOf,
  inspectedServers,
  type ProbeRound,
  proxiesMeshPorts,
  settledTasks,
  trustedFirewall,
  virtualServiceOf,
} from './server-state.ts';

/** Finds servers that have lost Docker's iptables rules, or will at the next firewall reload. Pure. */
export const detectFirewallFaults = (round: ProbeRound): readonly NetworkFault[] =>
  inspectedServers(round).flatMap((server) => [
    ...unencryptedTraffic(server, round),
    ...missingPortRules(server, round),
    ...comingFlush(server),
  ]);

const restoreRules = ({ id }: InspectedServer): NetworkRemediation => ({
  description: 'restart Docker, which recreates its rules and restarts its tasks, one server at a time',
  command: ON_SERVER.restartEngine(),
  on: id,
});

/** IPsec applies only to packets that an iptables rule has marked. Without the rule, the kernel sends them as they are. */
function unencryptedTraffic(server: InspectedServer, { swarm, findings }: ProbeRound): readonly NetworkFault[] {
  const firewall = trustedFirewall(server.dataPlane);
  // With an IPv6 data path the rule is in ip6tables, which skep does not read.
  if (!firewall || (findings.get(server.id)?.dataAddress ?? server.address)?.includes(':')) return [];
  const exposed = swarm.networks.filter(
    ({ id, isEncrypted, vxlanIds = [] }) =>
      isEncrypted &&
      server.dataPlane.loadBalancers.some(({ network }) => network === id) &&
      vxlanIds.length > 0 &&
      // Docker marks only the subnets that the server has joined.
      !vxlanIds.some((vxlanId) => firewall.encryptedVxlanIds.includes(vxlanId)),
  );
  if (exposed.length === 0) return [];
  const networks = `${exposed.length === 1 ? 'network' : 'networks'} ${formatList(exposed.map(({ name }) => name).sort())}`;
  return [
    {
      kind: 'TrafficUnencrypted',
      key: `TrafficUnencrypted ${server.id}`,
      servers: [server.id],
      saw: `security fault: ${server.name} sends the traffic of the encrypted ${networks} in cleartext, because Docker's iptables rule that marks it for IPsec is missing`,
      effect: 'Anyone on the network between the servers can read this traffic. Servers with intact rules drop it.',
      fixes: [restoreRules(server)],
    },
  ];
}

/** Checks each port's own rules: after a flush, publishing another port recreates the chains with only that port. */
function missingPortRules(server: InspectedServer, round: ProbeRound): readonly NetworkFault[] {
  const { swarm, now } = round;
  const firewall = trustedFirewall(server.dataPlane);
  const ingress = ingressOf(swarm);
  if (!firewall || ingress === undefined) return [];
  const hasRules = (port: number): boolean =>
    firewall.translatedPorts.includes(port) && (!firewall.dropsByDefault || firewall.acceptedPorts.includes(port));
  const withoutRules = swarm.services
    // Docker adds a port's rules together with the IPVS service.
    .filter((service) => settledTasks(service, now).length > 0 && virtualServiceOf(server.dataPlane, ingress, service))
    .flatMap(({ name, ports = [] }) =>
      ports.flatMap(({ port, mode }) => (mode === 'ingress' && !hasRules(port) ? [{ port, name }] : [])),
    )
    .sort((a, b) => a.port - b.port);
  if (withoutRules.length === 0) return [];
  // A reply from a task proves that the port has rules, even if they have a form that skep does not recognize.
  const outcomesOf = portOutcomesIn(round);
  const broken = withoutRules.filter(({ port }) =>
    outcomesOf(server.id, { port, mode: 'ingress' }).every((outcome) => outcome === 'blocked' || outcome === 'unknown'),
  );
  if (broken.length === 0) return [];
  return [
    {
      kind: 'FirewallRulesMissing',
      key: `FirewallRulesMissing ${server.id}`,
      servers: [server.id],
      ports: broken.map(({ port }) => port),
      saw: `Docker's iptables rules for ${broken.length === 1 ? 'port' : 'ports'} ${formatList(broken.map(({ port, name }) => `${port} (${name})`))} are missing on ${server.name}, as after a firewall reload`,
      effect: proxiesMeshPorts(server)
        ? `Requests to ${server.name} fail, or arrive through docker-proxy, which bypasses the rules in DOCKER-USER.`
        : `Requests to ${server.name} hang, even if the connection is accepted.`,
      fixes: [restoreRules(server)],
    },
  ];
}

/** The tables in which `iptables` stores Docker's rules. */
const DOCKER_TABLE = /^ip6? (filter|nat|mangle|raw)$/;

function comingFlush({ id, name, dataPlane: { flush } }: InspectedServer): readonly NetworkFault[] {
  if (!flush) return [];
  const { file, tables, onStop } = flush;
  const isReplaceable = tables.length > 0 && !tables.some((table) => DOCKER_TABLE.test(table));
  const fixes: NetworkRemediation[] = [];
  if (file !== undefined)
    fixes.push(
      isReplaceable
        ? { description: 'flush only your own tables', command: ON_SERVER.flushOwnTablesOnly(file, tables), on: id }
        : {
            description: `in ${file} on ${name}, replace "flush ruleset" with a "delete table" for each of your own tables`,
          },
    );
  if (onStop)
    fixes.push({ description: 'keep the rules when nftables stops', command: ON_SERVER.keepRulesOnStop(), on: id });
  return [
    {
      kind: 'FirewallFlushesRules',
      key: `FirewallFlushesRules ${id}`,
      servers: [id],
      saw: `restarting nftables on ${name} would remove Docker's iptables rules: ${file ?? 'its systemd unit'} runs "flush ruleset"`,
      effect: 'Published ports would stop answering, and encrypted networks would send cleartext.',
      fixes,
    },
  ];
}
