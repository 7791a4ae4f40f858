import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import type { Duplex } from 'node:stream';
import { connect, createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { proxyFor } from '../../base/http/proxy.ts';
import { sendRequest } from '../../base/http/request.ts';
import type { RouteAddress } from '../../model/sites/route.ts';

/** The requests of HTTP checks. They never report a response's body. */

export interface ProbeResponse {
  readonly status: number;
  /** In ms since the epoch. Omitted without TLS. */
  readonly certificateExpiresAt?: number;
  /** For a route: the certificate that the proxy served, which the connection did not verify. */
  readonly served?: { readonly validFrom: number; readonly validTo: number; readonly isForHost: boolean };
  /** For a route: the service complains that it got plain HTTP on a TLS port. */
  readonly expectsTls?: boolean;
}

/** Rejects if there is no response. */
export type Probe = (signal: AbortSignal) => Promise<ProbeResponse>;

export const CHECK_USER_AGENT = 'skep-check';
const HEADERS = { 'user-agent': CHECK_USER_AGENT };
/** What Go, nginx, Apache and Tomcat respond, with status 400. */
const EXPECTS_TLS = /HTTP request (to an|was sent to) HTTPS|plain HTTP to an SSL-enabled|host and port requires TLS/;
const MAX_ERROR_PAGE_LENGTH = 1_000;
/** An outbound proxy gives these for a server that it cannot reach. */
const PROXY_STATUSES = [407, 502, 503, 504];

export async function probeUrl(url: URL, signal: AbortSignal): Promise<ProbeResponse> {
  const response = responseOf(await sendRequest(url, { method: 'GET', headers: HEADERS, signal }));
  if (url.protocol === 'http:' && PROXY_STATUSES.includes(response.status) && proxyFor(url, process.env))
    throw new Error(`status ${response.status} through the controller's HTTP proxy`);
  return response;
}

/** Creating a context takes a fifth of a check's CPU time. It holds no session, so each check still gets the certificate. */
let secureContext: SecureContext | undefined;
/** Node.js 24 would add a post-quantum key exchange, which takes a third of a check's CPU time. A check sends no secret. */
const KEY_EXCHANGES = 'X25519:P-256:P-384:P-521';

/** Requests the route's URL over a connection to the cluster's own proxy, whose certificate may come from a private authority. */
export async function probeThrough(
  socket: Duplex,
  { host, path = '/' }: RouteAddress,
  signal: AbortSignal,
): Promise<ProbeResponse> {
  // The issuer is not verified, so the context needs no root certificates.
  secureContext ??= createSecureContext({ ca: [], ecdhCurve: KEY_EXCHANGES });
  const createConnection = () => connect({ socket, servername: host, secureContext, rejectUnauthorized: false });
  try {
    const sent = request({ host, path, headers: { ...HEADERS, host }, signal, createConnection }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const certificate = (response.socket as TLSSocket).getPeerX509Certificate();
    const served = certificate && {
      validFrom: Date.parse(certificate.validFrom),
      validTo: Date.parse(certificate.validTo),
      isForHost: certificate.checkHost(host, { subject: 'never' }) !== undefined,
    };
    const { statusCode: status = 0 } = response.on('error', () => {});
    const expectsTls = status === 400 && EXPECTS_TLS.test(await startOfBody(response, MAX_ERROR_PAGE_LENGTH));
    response.destroy();
    return { status, expectsTls, ...(served && { served, certificateExpiresAt: served.validTo }) };
  } finally {
    socket.on('error', () => {}).destroy();
  }
}

/** Reads until the body ends or has at least this length, and closes the response. */
export async function startOfBody(response: IncomingMessage, length: number): Promise<string> {
  let body = '';
  for await (const chunk of response) {
    body += chunk;
    if (body.length >= length) break;
  }
  return body;
}

function responseOf(response: IncomingMessage): ProbeResponse {
  const { socket, statusCode: status = 0 } = response;
  const expiresAt = socket instanceof TLSSocket ? Date.parse(socket.getPeerCertificate()?.valid_to) : Number.NaN;
  response.on('error', () => {}).destroy();
  return { status, ...(Number.isFinite(expiresAt) && { certificateExpiresAt: expiresAt }) };
}

const ERRORS: Readonly<Record<string, string>> = {
  ENOTFOUND: 'its name has no DNS record',
  EAI_AGAIN: 'the DNS lookup failed',
  ECONNREFUSED: 'the connection is refused',
  ECONNRESET: 'the connection is closed without a response',
  EHOSTUNREACH: 'there is no route to the host',
  ENETUNREACH: 'there is no route to the host',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is for another name',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate is not trusted, or the chain is incomplete',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate is not trusted',
};

/** Prefers the error's code, because its message may quote the URL or the server. */
export function describeRequestError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return typeof code === 'string' ? (ERRORS[code] ?? `the request failed (${code})`) : message;
}
