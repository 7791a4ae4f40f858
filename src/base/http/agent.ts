import type { ClientRequestArgs } from 'node:http';
import { Agent } from 'node:https';
import type { Duplex } from 'node:stream';
import { proxyFor } from './proxy.ts';
import { connectViaProxy } from './request.ts';
import { trustedTlsContext } from './trust.ts';

/** Timeout for a proxy to connect to the target. Clients have their own, shorter timeouts. */
const PROXY_CONNECT_TIMEOUT_MS = 10_000;

/**
 * An HTTPS agent with skep's proxy and CA settings, for clients that send their own requests, such as the AWS SDK,
 * which ignores proxy variables.
 */
export class OutboundHttpsAgent extends Agent {
  readonly #caBundle: string | undefined;

  /** @param caBundle a file with further CA certificates */
  constructor(caBundle?: string) {
    super({ keepAlive: true });
    this.#caBundle = caBundle;
  }

  override createConnection(
    options: ClientRequestArgs,
    callback: (error: Error | null, socket: Duplex) => void = () => {},
  ): Duplex | null | undefined {
    const tlsOptions = { ...options, secureContext: trustedTlsContext(process.env, null, this.#caBundle) };
    const host = `${options.host}`;
    const url = new URL(`https://${host.includes(':') ? `[${host}]` : host}:${options.port ?? 443}`);
    const proxy = proxyFor(url, process.env);
    if (proxy === null) return super.createConnection(tlsOptions, callback);
    const fail = (error: Error): void => callback(error, undefined as never);
    connectViaProxy(
      proxy,
      url,
      { secureContext: tlsOptions.secureContext },
      AbortSignal.timeout(PROXY_CONNECT_TIMEOUT_MS),
    ).then((socket) => callback(null, socket), fail);
    return undefined;
  }
}
