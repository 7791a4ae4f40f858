import { Resolver } from 'node:dns/promises';
import { isIPv4 } from 'node:net';

/** The IPv4 addresses of a name according to DNS, without /etc/hosts. Empty if it has none, and null if the lookup fails. */
export type ResolveHost = (host: string, nameserver?: string) => Promise<readonly string[] | null>;

/** An operator waits for the result. */
const TIMEOUT_MS = 2_000;

export const resolveHost: ResolveHost = async (host, nameserver) => {
  if (isIPv4(host)) return [host];
  try {
    const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
    if (nameserver) resolver.setServers([nameserver]);
    return (await resolver.resolve4(host)).sort();
  } catch (error) {
    return ['ENOTFOUND', 'ENODATA'].includes((error as NodeJS.ErrnoException).code ?? '') ? [] : null;
  }
};
