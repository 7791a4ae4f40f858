import { createHmac } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { proxyFor } from '../base/http/proxy.ts';
import { type RequestOptions, sendRequest } from '../base/http/request.ts';
import { BODIES } from './body.ts';
import { type DeliveryResult, deliveryResultOf, heartbeatResultOf } from './delivery-result.ts';
import type { Message } from './message.ts';
import type { Receiver } from './receivers.ts';

/** Generous, because a slow receiver may have accepted the message and would get it twice. */
const SEND_TIMEOUT_MS = 15_000;
/** Discord may block a request whose User-Agent is missing or has another form. */
const DISCORD_USER_AGENT = 'DiscordBot (skep, 1)';

/**
 * @param now ms since the epoch
 * @param id the same for every attempt to send one message
 */
export async function send(
  receiver: Receiver,
  message: Message,
  { now, id }: { readonly now: number; readonly id: string },
  signal: AbortSignal,
): Promise<DeliveryResult> {
  const { kind, url, key, token } = receiver;
  const body = JSON.stringify(BODIES[kind](message, now, receiver));
  const headers = {
    'content-type': 'application/json',
    ...(kind === 'json' ? signatureHeaders(body, key, now, id) : {}),
    ...(token && { authorization: `Bearer ${token}` }),
    ...(kind === 'discord' && { 'user-agent': DISCORD_USER_AGENT }),
  };
  return deliver(url, { method: 'POST', body, headers }, (response) => deliveryResultOf(kind, response, now), signal);
}

/** Calls a dead man's switch with GET, which Healthchecks and Uptime Kuma both accept. */
export const ping = (url: string, signal: AbortSignal): Promise<DeliveryResult> =>
  deliver(url, { method: 'GET', headers: {} }, heartbeatResultOf, signal);

async function deliver(
  url: string,
  request: Omit<RequestOptions, 'signal'>,
  resultOf: (response: IncomingMessage) => Promise<DeliveryResult>,
  signal: AbortSignal,
): Promise<DeliveryResult> {
  let proxy: URL | null = null;
  const timeout = AbortSignal.timeout(SEND_TIMEOUT_MS);
  const requestSignal = AbortSignal.any([signal, timeout]);
  try {
    proxy = proxyFor(new URL(url), process.env);
    const response = await sendRequest(new URL(url), { ...request, signal: requestSignal });
    return await resultOf(response);
  } catch (error) {
    const { code = 'the request could not be sent' } = error as NodeJS.ErrnoException;
    const viaProxy = proxy ? ` through proxy ${proxy.host}` : '';
    const reason = timeout.aborted
      ? `no response within ${SEND_TIMEOUT_MS / 1000} s`
      : `cannot connect${viaProxy} (${code})`;
    return { ok: false, why: reason, waitMs: 0 };
  }
}

/** The Standard Webhooks headers (standardwebhooks.com), which receivers can verify with existing libraries. */
function signatureHeaders(body: string, key: Buffer | null, now: number, id: string): Record<string, string> {
  const timestamp = String(Math.floor(now / 1000));
  const headers = { 'webhook-id': id, 'webhook-timestamp': timestamp };
  if (key === null) return headers;
  const signature = createHmac('sha256', key).update(`${id}.${timestamp}.${body}`).digest('base64');
  return { ...headers, 'webhook-signature': `v1,${signature}` };
}
