import { PROXY_PORTS, PROXY_SERVICE } from './route.ts';

/** While a cluster has routes, only its proxy may publish ports 80 and 443, in host mode or through the routing mesh. */

interface PortPublisher {
  readonly name: string;
  /** For example, `8080/tcp`. */
  readonly ports?: readonly string[] | undefined;
}

interface ProxyPortConflict<T> {
  readonly publisher: T;
  readonly port: string;
  /** A sentence without a remedy, which depends on the caller. */
  readonly because: string;
}

/** The first publisher other than the proxy that has one of the proxy's ports. Null if there is none. */
export function proxyPortConflictOf<T extends PortPublisher>(publishers: readonly T[]): ProxyPortConflict<T> | null {
  for (const publisher of publishers) {
    const { name, ports = [] } = publisher;
    const port = PROXY_PORTS.find((candidate) => ports.includes(candidate));
    if (port && name !== PROXY_SERVICE)
      return { publisher, port, because: `${name} publishes port ${port}, which routes need` };
  }
  return null;
}
