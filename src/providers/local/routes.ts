import { readFileSync } from 'node:fs';

/**
 * The networks that this host has a route to, e.g. `10.8.0.0/24`. Includes those of other engines and VPNs, even while
 * idle. Empty except on Linux.
 */
export function routedNetworks(): readonly string[] {
  try {
    return networksIn(readFileSync('/proc/net/route', 'utf8'));
  } catch {
    return []; // not Linux
  }
}

/**
 * Parses a routing table, omitting the default route.
 * @param table the content of /proc/net/route: little-endian hex numbers
 */
export const networksIn = (table: string): readonly string[] =>
  table
    .trim()
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const fields = line.trim().split(/\s+/);
      const target = bytesOf(fields[1]);
      const mask = bytesOf(fields[7]);
      const prefix = mask.map((byte) => byte.toString(2).replaceAll('0', '')).join('').length;
      return prefix === 0 ? [] : `${target.join('.')}/${prefix}`;
    });

const bytesOf = (hex = ''): readonly number[] => [...Buffer.from(hex, 'hex')].reverse();
