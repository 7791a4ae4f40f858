import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

/** The judges of an outage drill: an HTTP client and a webhook receiver. They import nothing of skep. */

export interface Client {
  /** Requests the URL every second from now on. */
  watch(service: string, url: string): void;
  /** The times of the requests since `since` that got this result, in ms since the epoch. */
  times(service: string, result: 'answered' | 'failed', since?: number): readonly number[];
  stop(): void;
}

export function startClient(): Client {
  const urls = new Map<string, string>();
  const requests: { readonly service: string; readonly at: number; readonly ok: boolean }[] = [];
  const timer = setInterval(() => {
    for (const [service, url] of urls) {
      const at = Date.now();
      void fetch(url, { signal: AbortSignal.timeout(5_000), headers: { connection: 'close' } })
        .then(async (response) => (await response.text()) !== '' && response.ok)
        .catch(() => false)
        .then((ok) => requests.push({ service, at, ok }));
    }
  }, 1_000);
  return {
    watch: (service, url) => void urls.set(service, url),
    times: (service, result, since = 0) =>
      requests
        .filter((request) => request.service === service && request.ok === (result === 'answered'))
        .map(({ at }) => at)
        .filter((at) => at >= since)
        .sort((a, b) => a - b),
    stop: () => clearInterval(timer),
  };
}

/** A message as a person reads it, and the fields that docs/guides/monitoring.md promises. */
export interface Received {
  readonly at: number;
  readonly type: string;
  readonly text: string;
  readonly ended: readonly string[];
  readonly recovered: readonly string[];
  /** `REASON SUBJECT` */
  readonly problems: readonly string[];
}

interface Problem {
  readonly reason: string;
  readonly subject?: { readonly name: string };
}

interface Body {
  readonly type: string;
  readonly data: {
    readonly title: string;
    readonly lines: readonly string[];
    readonly ended: readonly string[];
    readonly recovered?: readonly Problem[];
    readonly clusters: readonly { readonly troubles: readonly Problem[] }[];
  };
}

/** @param socket a Unix socket to listen on, for a controller in another network namespace. Default: a port of loopback */
export async function startReceiver(socket?: string) {
  const messages: Received[] = [];
  const server = createServer(async (request, response) => {
    const { type, data } = JSON.parse(await text(request)) as Body;
    messages.push({
      at: Date.now(),
      type,
      text: [data.title, ...data.lines].join('\n'),
      ended: data.ended,
      recovered: (data.recovered ?? []).map(({ subject }) => subject?.name ?? ''),
      problems: data.clusters.flatMap(({ troubles }) =>
        troubles.map(({ reason, subject }) => `${reason} ${subject?.name ?? ''}`.trim()),
      ),
    });
    response.end();
  });
  await once(server.listen(socket ? { path: socket } : { port: 0, host: '127.0.0.1' }), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    messages: messages as readonly Received[],
    stop: () => void server.close().closeAllConnections(),
  };
}
