import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { decodeText } from '../base/text-file.ts';

export const RECEIVER_KINDS = ['slack', 'teams', 'ntfy', 'discord', 'telegram', 'json'] as const;

/** One line of the notify file. */
export interface Receiver {
  readonly kind: (typeof RECEIVER_KINDS)[number];
  /** A secret: the URL gives access to the channel. Only `host` may be shown. */
  readonly url: string;
  readonly host: string;
  /** The 1-based line in the file, which distinguishes receivers with the same host. */
  readonly line: number;
  /** The webhook signing key, or null for unsigned requests. */
  readonly key: Buffer | null;
  /** The ntfy topic or the Telegram chat. A topic is a secret. */
  readonly channel?: string;
  /** The ntfy access token. */
  readonly token?: string;
  /** Stable while the line is unchanged, and not secret. */
  readonly id: string;
}

/** A line `heartbeat URL`: a dead man's switch, which gets no messages. */
type Heartbeat = Pick<Receiver, 'url' | 'host' | 'line'>;
const HEARTBEAT = 'heartbeat';

interface NotifyFile {
  readonly receivers: readonly Receiver[];
  readonly heartbeats: readonly Heartbeat[];
  readonly errors: readonly string[];
}

/** A file that cannot be read has no receivers. The notifier reports that. */
export const readReceivers = async (file: string): Promise<NotifyFile> =>
  parseReceivers(await readFile(file).then(decodeText, () => ''));

/** The key format of the standardwebhooks.com libraries. */
const KEY = /^whsec_([A-Za-z0-9+/]{32,}={0,2})$/;
const MAX_KEY_BYTES = 64;

/** A `#` within a URL starts no comment. */
const COMMENT = /(^|\s)#.*/s;

/** Parses one `KIND URL [ARGUMENT]` per line. Errors never quote a line, which may be secret. */
export function parseReceivers(text: string): NotifyFile {
  const heartbeats: Heartbeat[] = [];
  const receivers: Receiver[] = [];
  const errors: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const fields = line.replace(COMMENT, '').trim().split(/\s+/);
    if (fields[0] === '') continue;
    if (fields[0] === HEARTBEAT) {
      const url = fields.length > 2 ? UNEXPECTED_TEXT : parseUrl(fields[1] ?? '');
      if (typeof url === 'string') errors.push(`line ${index + 1}: ${url}`);
      else heartbeats.push({ url: url.href, host: url.host, line: index + 1 });
      continue;
    }
    const receiver = receiverOf(fields, index + 1);
    if (typeof receiver === 'string') errors.push(`line ${index + 1}: ${receiver}`);
    else receivers.push(receiver);
    // Only report a long key: some libraries accept it, so a working receiver keeps working.
    if (typeof receiver !== 'string' && (receiver.key?.length ?? 0) > MAX_KEY_BYTES)
      errors.push(
        `line ${index + 1}: the key is longer than the ${MAX_KEY_BYTES} bytes that Standard Webhooks allows, so the receiver may reject skep's signatures`,
      );
  }
  return { receivers, heartbeats, errors: errors };
}

const UNEXPECTED_TEXT = 'unexpected text after the URL';

/** Returns the URL, or an error message. */
function parseUrl(address: string): URL | string {
  const url = URL.canParse(address) ? new URL(address) : null;
  if (!url || !/^https?:$/.test(url.protocol)) return 'the second field must be a URL with https:// or http://';
  return url.username || url.password ? 'the URL must not contain a user name or password' : url;
}

/** Returns the receiver, or an error message. */
function receiverOf([first, address = '', argument, ...rest]: readonly string[], line: number): Receiver | string {
  const kind = RECEIVER_KINDS.find((candidate) => candidate === first);
  if (!kind) return `must start with ${RECEIVER_KINDS.join(', ')} or ${HEARTBEAT}`;
  if (rest.length > 0 || (argument !== undefined && !KINDS_WITH_ARGUMENT.includes(kind))) return UNEXPECTED_TEXT;
  const url = parseUrl(address);
  if (typeof url === 'string') return url;
  const endpoint = endpointOf(kind, new URL(url), argument);
  if (typeof endpoint === 'string') return endpoint;
  // One Telegram bot can post to several chats.
  const identity = `${kind} ${url.href}${kind === 'telegram' ? ` ${argument}` : ''}`;
  const id = createHash('sha256').update(identity).digest('hex').slice(0, 16);
  return { kind, key: null, ...endpoint, host: url.host, line, id };
}

/** A digest of the token or signing key, which the ID does not cover. Lines with the same ID share one. */
export function credentialsOf({ id }: Receiver, all: readonly Receiver[]): string {
  const secrets = all.filter((other) => other.id === id).map(({ token, key }) => token ?? key?.toString('base64'));
  return createHash('sha256').update(`${id} ${secrets}`).digest('hex').slice(0, 16);
}

const KINDS_WITH_ARGUMENT: readonly Receiver['kind'][] = ['json', 'ntfy', 'telegram'];

type Endpoint = Pick<Receiver, 'url' | 'channel' | 'token'> & { readonly key?: Buffer };

/** Returns the URL to post to and the credentials, or an error message. Modifies `url`. */
function endpointOf(kind: Receiver['kind'], url: URL, argument: string | undefined): Endpoint | string {
  switch (kind) {
    case 'ntfy': {
      const [, root, topic] = /^(.*\/)([-\w]{1,64})\/?$/.exec(url.pathname) ?? [];
      if (!root || !topic) return 'the URL must end with a topic, e.g. https://ntfy.sh/TOPIC';
      if (argument !== undefined && !/^tk_\w+$/.test(argument)) return 'the access token must start with tk_';
      url.pathname = root;
      return { url: url.href, channel: topic, ...(argument && { token: argument }) };
    }
    case 'discord':
      // Without this parameter, Discord reports success even for a message that it did not save.
      url.searchParams.set('wait', 'true');
      return { url: url.href };
    case 'telegram': {
      const bot = /^(.*\/bot\d+:[-\w]+)(?:\/|\/sendMessage)?$/.exec(url.pathname)?.[1];
      if (!bot) return "the URL must end with the bot's token, e.g. https://api.telegram.org/botTOKEN";
      if (argument === undefined || !/^(?:-?\d+|@\w+)(?::\d+)?$/.test(argument))
        return 'the third field must be a chat ID, such as -1001234567890, or @channel';
      url.pathname = `${bot}/sendMessage`;
      return { url: url.href, channel: argument };
    }
    default: {
      if (argument === undefined) return { url: url.href };
      const key = KEY.exec(argument)?.[1];
      if (key === undefined)
        return 'the key must be whsec_ followed by base64, e.g. from: echo whsec_$(openssl rand -base64 32)';
      return { url: url.href, key: Buffer.from(key, 'base64') };
    }
  }
}
