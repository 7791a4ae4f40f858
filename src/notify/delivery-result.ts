import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { retryAfterMs } from '../base/http/request.ts';
import type { Receiver } from './receivers.ts';

export type DeliveryResult =
  | { readonly ok: true }
  /**
   * `why` never contains the URL. `waitMs` is the delay that the receiver requested, or `Infinity` if it is permanently
   * gone.
   */
  | { readonly ok: false; readonly why: string; readonly waitMs: number };

/** In Standard Webhooks, the endpoint wants no more messages. In Slack, the channel is archived. */
const GONE = 410;

interface KnownRejection {
  readonly kind: Receiver['kind'];
  readonly statuses: readonly number[];
  /** Tells this rejection from others with the same status. */
  readonly matches?: (body: ResponseBody) => boolean;
  readonly cause: string;
  /** Only an edit of the notify file can help. Discord blocks clients that keep calling a deleted webhook. */
  readonly isPermanent?: true;
}

const KNOWN_REJECTIONS: readonly KnownRejection[] = [
  { kind: 'ntfy', statuses: [401, 403], cause: 'the topic needs an access token with write permission' },
  { kind: 'discord', statuses: [401, 404], cause: 'the webhook was deleted, or its URL is wrong', isPermanent: true },
  {
    kind: 'discord',
    statuses: [400],
    matches: ({ code }) => code === 220_001,
    cause: 'the webhook posts to a forum channel, so append ?thread_id=ID to its URL',
  },
  {
    kind: 'telegram',
    statuses: [400],
    matches: ({ description = '' }) => description.includes('message thread not found'),
    cause: 'the chat has no such topic, so correct the number after the chat ID',
  },
  { kind: 'telegram', statuses: [401, 404], cause: "the bot's token is wrong or was revoked", isPermanent: true },
  { kind: 'telegram', statuses: [400, 403], cause: 'check the chat ID, and that the bot may post in that chat' },
];

/** The fields that skep reads from ntfy, Discord and Telegram. No text from a body is shown: it may contain the URL. */
const responseBody = z.object({
  /** The ID of the message that ntfy or Discord stored. */
  id: z.string().optional(),
  /** Telegram's verdict. */
  ok: z.boolean().optional(),
  description: z.string().optional(),
  /** Discord's error code. */
  code: z.number().optional(),
  /** Discord's delay, in seconds. */
  retry_after: z.number().optional(),
  parameters: z.object({ retry_after: z.number().optional(), migrate_to_chat_id: z.number().optional() }).optional(),
});
type ResponseBody = z.infer<typeof responseBody>;

/** How a service confirms that it has the message. Another web server at a mistyped URL may also respond with 200. */
const CONFIRMATIONS: Partial<Record<Receiver['kind'], (body: ResponseBody) => boolean>> = {
  ntfy: ({ id }) => id !== undefined,
  discord: ({ id }) => id !== undefined,
  telegram: ({ ok }) => ok === true,
};

/** Consumes the response, and decides whether the message was delivered. `now` is in ms since the epoch. */
export async function deliveryResultOf(
  kind: Receiver['kind'],
  response: IncomingMessage,
  now: number,
): Promise<DeliveryResult> {
  const { statusCode: status = 0, headers } = response;
  const isConfirmed = CONFIRMATIONS[kind];
  // A custom webhook may respond with anything, but Slack and Teams never send a web page.
  const mayBeWebPage = kind !== 'json' && headers['content-type']?.startsWith('text/html') === true;
  const text = isConfirmed || mayBeWebPage ? await readText(response) : '';
  const body = parseBody(text);
  response.resume();
  const responded = `responded with HTTP ${status}`;
  if (status >= 200 && status < 300) {
    if (isConfirmed?.(body) ?? !WEB_PAGE.test(text)) return { ok: true };
    return { ok: false, why: `${responded} but did not confirm the message, so the URL may be wrong`, waitMs: 0 };
  }
  const newChatId = body.parameters?.migrate_to_chat_id;
  if (newChatId !== undefined) {
    const why = `${responded}: the group became a supergroup, so change the chat ID to ${newChatId}`;
    return { ok: false, why, waitMs: Number.POSITIVE_INFINITY };
  }
  const rejection = KNOWN_REJECTIONS.find(
    (known) => known.kind === kind && known.statuses.includes(status) && (known.matches?.(body) ?? true),
  );
  const isRedirect = status >= 300 && status < 400;
  const redirectAdvice = isRedirect ? ', and skep does not follow redirects: correct the URL' : '';
  const why = `${responded}${rejection ? `: ${rejection.cause}` : redirectAdvice}`;
  if (status === GONE || rejection?.isPermanent) return { ok: false, why, waitMs: Number.POSITIVE_INFINITY };
  const delaySeconds = body.parameters?.retry_after ?? body.retry_after;
  const delayHeaders = delaySeconds === undefined ? headers : { 'retry-after': String(Math.ceil(delaySeconds)) };
  return { ok: false, why, waitMs: retryAfterMs(delayHeaders, now) };
}

/** Such as a dashboard or a login page. The content type alone proves nothing: a plain `OK` is often sent as HTML. */
const WEB_PAGE = /<!doctype html|<html[\s>]/i;

/** Healthchecks responds with 200 even to a ping that it ignores. */
const IGNORED_PINGS: readonly (readonly [body: RegExp, cause: string])[] = [
  [/^OK \(not found\)/, 'the check does not exist: correct the URL'],
  [/^OK \(rate limited\)/, 'the ping was rate limited: use the check for one controller only'],
  [WEB_PAGE, "sent a web page: use the check's ping URL"],
];

/** Consumes the response of a dead man's switch, and decides whether it has recorded the heartbeat. */
export async function heartbeatResultOf(response: IncomingMessage): Promise<DeliveryResult> {
  const { statusCode: status = 0 } = response;
  if (status < 200 || status >= 300) return deliveryResultOf('json', response, 0);
  const text = await readText(response);
  const cause =
    parseBody(text).ok === false ? 'rejected the ping' : IGNORED_PINGS.find(([body]) => body.test(text))?.[1];
  return cause === undefined
    ? { ok: true }
    : { ok: false, why: `responded with HTTP ${status} but ${cause}`, waitMs: 0 };
}

/** Each service echoes the message, which is at most 4,096 characters, possibly with every character escaped. */
const MAX_BODY_BYTES = 65_536;

/** Truncates a longer body. */
async function readText(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_BODY_BYTES) break;
  }
  return Buffer.concat(chunks).toString('utf8', 0, MAX_BODY_BYTES);
}

/** Returns no fields if the text is not the expected JSON. */
function parseBody(text: string): ResponseBody {
  try {
    return responseBody.parse(JSON.parse(text));
  } catch {
    return {};
  }
}
