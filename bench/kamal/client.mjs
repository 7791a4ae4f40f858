// @ts-check
// A visitor of a site during a release. It sends 10 GET and 10 POST requests a second, also while earlier ones wait, and repeats none.
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';

/** @typedef {{ sentAt: number, endedAt: number, body?: string, failure?: string }} Visit times are in ms since the epoch */

const INTERVAL_MS = 50;
/** Longer than a route holds a request. */
const TIMEOUT_MS = 40_000;

/** @param {import('./tools.mjs').Tool['site']} site */
export function startClient({ address, port, host, ca }) {
  const agent = new Agent({ keepAlive: true, secureContext: createSecureContext({ ca }) });
  /** @type {Visit[]} in the order in which they ended */
  const visits = [];
  /** @type {Promise<unknown>[]} */
  const sent = [];

  /** @param {string} method */
  async function fetchBody(method) {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const call = request({ host: address, port, servername: host, headers: { host }, method, agent, signal });
    call.on('error', () => {}); // `once` and `text` reject with it
    const [response] = await once(call.end(method === 'POST' ? 'a=1' : undefined), 'response');
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    return body.trim();
  }

  /** @param {string} method */
  async function visit(method) {
    const sentAt = Date.now();
    const result = await fetchBody(method).then(
      (body) => ({ body }),
      (error) => ({ failure: `${method}: ${error.message}` }),
    );
    visits.push({ sentAt, endedAt: Date.now(), ...result });
  }

  const timer = setInterval(() => sent.push(visit(sent.length % 2 === 0 ? 'GET' : 'POST')), INTERVAL_MS);
  return {
    visits,
    /** Resolves when every request has ended. */
    async stop() {
      clearInterval(timer);
      await Promise.all(sent);
      agent.destroy();
    },
  };
}
