import { randomBytes } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import { describeRequestError } from './probe.ts';
import { CHALLENGE_PATH } from './proxy-config.ts';

/** Does what the authority will do, because its failed validations count against a rate limit and skep's do not. */

export interface Obstacle {
  /** True: the name has no record, or leads to another server. */
  readonly isDns: boolean;
  readonly message: string;
}

interface SelfCheckOptions {
  readonly thumbprint: string;
  readonly nameserver: string | undefined;
  readonly clock: Clock;
}

const TIMEOUT_MS = 5_000;
const NO_RECORD = ['ENOTFOUND', 'ENODATA'];

/** Null if the order can start. One of several addresses may be down, because a lost node must not prevent a renewal. */
export async function selfCheck(
  host: string,
  options: SelfCheckOptions,
  signal: AbortSignal,
): Promise<Obstacle | null> {
  const resolver = new Resolver({ timeout: TIMEOUT_MS / 2, tries: 2 });
  if (options.nameserver) resolver.setServers([options.nameserver]);
  const lookups = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const addresses = lookups.flatMap((lookup) => (lookup.status === 'fulfilled' ? lookup.value : [])).sort();
  if (addresses.length === 0) {
    const code = lookups
      .map((lookup) => (lookup.status === 'rejected' ? lookup.reason.code : 'ENODATA'))
      .find((one) => !NO_RECORD.includes(one));
    const message = code
      ? `the DNS lookup of ${host} failed (${code})`
      : `${host} has no DNS record: create an A record with the address of a node or of your load balancer`;
    return { isDns: true, message };
  }
  const answers = await Promise.all(
    addresses.map((address) =>
      withTimeout(options.clock, TIMEOUT_MS, signal, (inner) =>
        isProxy(address, host, options.thumbprint, inner),
      ).catch(describeRequestError),
    ),
  );
  const foreign = addresses.filter((_, index) => answers[index] === false);
  if (foreign.length > 0)
    return {
      isDns: true,
      message: `${host} leads to ${foreign.join(', ')}, where another server than this cluster's proxy answers on port 80: correct the DNS record`,
    };
  if (answers.includes(true)) return null;
  return {
    isDns: false,
    message: `the controller cannot reach port 80 of ${host} at ${addresses.join(', ')} (${answers[0]}): open the port, or correct the DNS record. If only the controller cannot reach it, set spec.https.acme.selfCheck: false`,
  };
}

async function isProxy(address: string, host: string, thumbprint: string, signal: AbortSignal): Promise<boolean> {
  const token = randomBytes(16).toString('hex');
  const expected = `${token}.${thumbprint}`;
  const request = get({ host: address, path: CHALLENGE_PATH + token, headers: { host }, agent: false, signal });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  request.on('error', () => {});
  let body = '';
  for await (const chunk of response) {
    body += chunk;
    if (body.length > expected.length) break;
  }
  return body === expected;
}
