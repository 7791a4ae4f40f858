import { randomBytes } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { type ClientRequest, get, type IncomingMessage } from 'node:http';
import { get as getOverTls } from 'node:https';
import { isIPv6 } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { RequestTimeoutError, withTimeout } from '../../base/limit.ts';
import { CHALLENGE_PATH } from '../../model/cluster-spec/routes-schema.ts';
import { type NextStep, safestFirst } from '../../model/diagnosis.ts';
import { CHECK_USER_AGENT, describeRequestError, startOfBody } from './probe.ts';

/** Does what the authority will do, because its failed validations count against a rate limit and skep's do not. */

export interface Obstacle {
  /** True: the name has no record, or leads to another server. */
  readonly isDns: boolean;
  /** True: the wrong answer came after a redirect to HTTPS. */
  readonly isRedirected?: boolean;
  readonly message: string;
  readonly nextSteps?: readonly NextStep[];
}

interface SelfCheckOptions {
  readonly thumbprint: string;
  readonly nameserver: string | undefined;
  readonly clock: Clock;
}

const TIMEOUT_MS = 5_000;
/** The errors of a controller that has no IPv6 connectivity, which say nothing about the address. */
const NO_IPV6 = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'];
const REDIRECTS = [301, 302, 307, 308];
const NO_RECORD = ['ENOTFOUND', 'ENODATA'];

/** After a timeout over IPv6, Let's Encrypt tries IPv4 (https://letsencrypt.org/docs/ipv6-support/). */
const isInconclusiveOverIpv6 = (error: NodeJS.ErrnoException): boolean =>
  error instanceof RequestTimeoutError || NO_IPV6.includes(error.code ?? '');

/** Null if the order can start. The authority may try any one of the addresses, so all must answer. */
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
    if (code) return { isDns: true, message: `the DNS lookup of ${host} failed (${code})` };
    const create =
      'create an A record with the address of a node or of your load balancer. Resolvers may take up to an hour to see it';
    return { isDns: true, message: `${host} has no DNS record`, nextSteps: safestFirst(create) };
  }
  const ask = (address: string) =>
    withTimeout(options.clock, TIMEOUT_MS, signal, (inner) => answerOf(address, host, options.thumbprint, inner)).catch(
      (error): Answer => ({
        address,
        kind: isIPv6(address) && isInconclusiveOverIpv6(error) ? 'unknown' : 'dead',
        detail: describeRequestError(error),
      }),
    );
  return obstacleOf(host, await Promise.all(addresses.map(ask)));
}

interface Answer {
  readonly address: string;
  readonly kind: 'proxy' | 'foreign' | 'dead' | 'unknown';
  /** The status or the error. Never the body or a header, which may belong to any server that the controller can reach. */
  readonly detail: string;
  readonly isRedirected?: boolean;
}

function obstacleOf(host: string, answers: readonly Answer[]): Obstacle | null {
  const ofKind = (wanted: Answer['kind']) => answers.filter(({ kind }) => kind === wanted);
  const list = (some: readonly Answer[]): string =>
    some.map(({ address, detail }) => `${address} (${detail})`).join(', ');
  const foreign = ofKind('foreign');
  const dead = ofKind('dead');
  const optOut = 'if only the controller cannot reach it, set spec.https.acme.selfCheck: false';
  if (foreign.length > 0)
    return {
      isDns: true,
      isRedirected: foreign.some(({ isRedirected }) => isRedirected),
      message: `${host} leads to ${list(foreign)}, where another server than this cluster's proxy answers`,
      nextSteps: safestFirst(
        `correct the DNS record, or let your CDN or load balancer pass ${CHALLENGE_PATH} on to the nodes`,
        'if your CDN refuses only the controller, set spec.https.acme.selfCheck: false',
      ),
    };
  if (ofKind('proxy').length === 0)
    return {
      isDns: false,
      message: `the controller cannot reach port 80 of ${host} at ${list(answers)}`,
      nextSteps: safestFirst('open the port, or correct the DNS record', optOut),
    };
  if (dead.length === 0) return null;
  return {
    isDns: true,
    message: `${host} also leads to ${list(dead)}, and the authority may try only that address`,
    nextSteps: safestFirst('repair that server, or remove its DNS record', optOut),
  };
}

/** Follows the redirect of a CDN to HTTPS, and no other, so a response cannot send the controller anywhere else. */
async function answerOf(address: string, host: string, thumbprint: string, signal: AbortSignal): Promise<Answer> {
  const token = randomBytes(16).toString('hex');
  const path = CHALLENGE_PATH + token;
  const expected = `${token}.${thumbprint}`;
  // CDNs challenge a request that has no User-Agent.
  const headers = { host, 'user-agent': CHECK_USER_AGENT };
  const options = { host: address, path, headers, agent: false, signal };
  const plain = await responseTo(get(options));
  const { location = '' } = plain.headers;
  const isRedirected =
    REDIRECTS.includes(plain.statusCode ?? 0) &&
    [`https://${host}${path}`, `https://${host}:443${path}`].includes(location);
  if (isRedirected) plain.destroy();
  // Like the authority, this accepts any certificate.
  const response = isRedirected
    ? await responseTo(getOverTls({ ...options, servername: host, rejectUnauthorized: false })).catch((error) => {
        throw new Error(`it redirects to port 443, where ${describeRequestError(error)}`);
      })
    : plain;
  const kind = (await startOfBody(response, expected.length + 1)) === expected ? 'proxy' : 'foreign';
  return { address, kind, isRedirected, detail: `status ${response.statusCode} on port ${isRedirected ? 443 : 80}` };
}

async function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  request.on('error', () => {});
  return response;
}
