import { SKEP, UNNAMED_CLUSTER } from '../../model/commands.ts';
import { MAX_PORT_RANGE, type Port } from '../project/short-syntax.ts';
import { attachmentsOf } from './networks.ts';
import type { ServiceContext } from './translation.ts';

/** Swarm publishes a port on all addresses of all nodes, so a port that Compose keeps private is not published. Pure. */

const isLoopback = (address: string): boolean => /^(127\.|::1$|::ffff:127\.|localhost$)/i.test(address);
const ALL_ADDRESSES = ['', '0.0.0.0', '::'];
const DEFAULT_ADDRESS_OPTION = 'com.docker.network.bridge.host_binding_ipv4';

export function portsOf(context: ServiceContext): readonly object[] {
  const { service, translation, refuse, warn } = context;
  // Docker ignores the ports of a container in the host's network.
  if (service.network_mode === 'host') return [];
  const networks = Object.keys(attachmentsOf(service)).map((key) => translation.project.networks.get(key)?.value ?? {});
  const isInternal = networks.length > 0 && networks.every(({ internal }) => internal);
  const [defaultAddress = ''] = networks.flatMap(({ driver_opts: options }) => options?.[DEFAULT_ADDRESS_OPTION] ?? []);
  const translated = (service.ports ?? []).flatMap(({ target, published, protocol, mode, ...port }: Port) => {
    const { count } = port;
    const address = port.host_ip || String(defaultAddress);
    const word = String(target);
    const skip = (report: typeof warn, message: string): [] => {
      report('ports', message, word);
      return [];
    };
    const isRouted =
      protocol === 'tcp' && translation.routes.some((route) => route.service === context.key && route.port === target);
    if (isInternal)
      return skip(warn, 'a port is not published, as in Compose, if all networks of its service are internal');
    if (isLoopback(address)) {
      const problem = 'a port on a loopback address is not published, because Swarm would open it to every network';
      const advice = `to serve it over HTTPS, deploy with --route HOST=SERVICE:PORT; to reach it privately, run ${SKEP.forward(UNNAMED_CLUSTER, 'SERVICE', 'PORT')}`;
      if (!isRouted) warn('ports', `${problem}: ${advice}`, word, `${context.key}:${target}`);
      return [];
    }
    if (!ALL_ADDRESSES.includes(address))
      return skip(
        refuse,
        `Swarm cannot publish port ${target} on one address: omit the address to publish it on all, or use 127.0.0.1 to keep it private`,
      );
    if (!published || published === '0')
      return skip(warn, 'a port without a published number is not published: write PUBLISHED:TARGET');
    if (count !== undefined)
      return skip(refuse, `a range may have at most ${MAX_PORT_RANGE} ports: use network_mode: host`);
    if (!/^\d+$/.test(published) || Number(published) > 65_535)
      return skip(refuse, `port ${target} needs a single published port number: write PUBLISHED:${target}`);
    const needsHostMode = mode === undefined && service.deploy?.endpoint_mode === 'dnsrr';
    if (needsHostMode && !isRouted)
      warn('ports', "with endpoint_mode dnsrr, a port is published only on the task's node", word);
    return [{ mode: mode ?? (needsHostMode ? 'host' : 'ingress'), target, published: Number(published), protocol }];
  });
  // A port may be listed once for IPv4 and once for IPv6.
  return [...new Map(translated.map((port) => [JSON.stringify(port), port])).values()];
}
