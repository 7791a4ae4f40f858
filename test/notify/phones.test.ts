import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Message } from '../../src/notify/message.ts';
import { parseReceivers } from '../../src/notify/receivers.ts';
import { aMessage, deliver, outageMessage } from './support/deliver.ts';

interface Entity {
  readonly type: string;
  readonly offset: number;
  readonly length: number;
}
interface Request {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: { message: string; content: string; text: string; entities: Entity[] };
}

let server: Server;
let requests: Request[];
let reply: { status: number; body: string; headers?: Record<string, string> };

beforeEach(async () => {
  requests = [];
  reply = { status: 200, body: '{"ok": true, "id": "1"}' };
  server = createServer(async (request, response) => {
    const body = JSON.parse(Buffer.concat(await request.toArray()).toString());
    requests.push({ path: request.url ?? '', headers: request.headers, body });
    response.writeHead(reply.status, reply.headers).end(reply.body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
});

const origin = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const LINES = {
  ntfy: () => `ntfy ${origin()}/push/SECRET tk_SECRET`,
  discord: () => `discord ${origin()}/api/webhooks/1/SECRET?thread_id=7`,
  telegram: () => `telegram ${origin()}/bot1:SECRET -100123:42`,
};
const KINDS = ['ntfy', 'discord', 'telegram'] as const;

async function requestFor(kind: keyof typeof LINES, message: Message): Promise<Request> {
  expect(await deliver(LINES[kind](), message)).toEqual({ ok: true });
  return requests.at(-1) as Request;
}

describe('ntfy', () => {
  it('shows a partial recovery as good news', async () => {
    const recovered = [{ cluster: 'shop', reason: 'ServiceDown' }];
    const { body } = await requestFor('ntfy', { ...aMessage('web in shop has recovered'), began: [], recovered });
    expect(body).toMatchObject({ priority: 3, tags: ['white_check_mark'] });
  });

  it('receives an alert at the root URL, with high priority, a link and the access token', async () => {
    const { path, headers, body } = await requestFor(
      'ntfy',
      aMessage('shop is unhealthy', 'down', 'https://skep.test/'),
    );
    expect([path, headers.authorization]).toEqual(['/push/', 'Bearer tk_SECRET']);
    expect(body).toEqual({
      topic: 'SECRET',
      title: 'shop is unhealthy',
      message: 'down\nhttps://skep.test/',
      priority: 4,
      tags: ['warning'],
      click: 'https://skep.test/',
    });
  });
});

describe('Discord', () => {
  it('is asked to confirm the message, and keeps the thread', async () => {
    const { path, headers } = await requestFor('discord', aMessage('title', 'line'));
    expect(path).toBe('/api/webhooks/1/SECRET?thread_id=7&wait=true');
    expect(headers['user-agent']).toMatch(/^DiscordBot \(.+, .+\)$/);
  });

  it('shows Markdown and mentions as text', async () => {
    const message = aMessage('a_b_: **x**', '@everyone ```` [a](https://b)', 'skep retry a_b', 'https://skep.test/a_b');
    expect((await requestFor('discord', message)).body).toEqual({
      content: [
        String.raw`**a\_b\_\: \*\*x\*\***`,
        '```',
        '@everyone `\u200b`\u200b`\u200b` [a](https://b)',
        'skep retry a_b',
        '```',
        'https://skep.test/a_b',
      ].join('\n'),
      allowed_mentions: { parse: [] },
      flags: 4,
    });
  });
});

describe('Telegram', () => {
  it('receives unescaped text, with entities measured in UTF-16 code units', async () => {
    const message = aMessage('🐝 <b>', '*a* @admin 🐝', 'https://skep.test/', 'last');
    const { path, body } = await requestFor('telegram', message);
    expect(path).toBe('/bot1:SECRET/sendMessage');
    expect(body).toEqual({
      chat_id: '-100123',
      message_thread_id: 42,
      text: '🐝 <b>\n*a* @admin 🐝\nhttps://skep.test/\nlast',
      entities: [
        { type: 'bold', offset: 0, length: 6 },
        { type: 'pre', offset: 7, length: 13 },
        { type: 'pre', offset: 40, length: 4 },
      ],
      link_preview_options: { is_disabled: true },
    });
  });

  it('tracks two chats of one bot separately', () => {
    const { receivers } = parseReceivers('telegram https://t.test/bot1:A 1\ntelegram https://t.test/bot1:A @ops');
    expect(new Set(receivers.map(({ id }) => id)).size).toBe(2);
  });
});

describe('a long message', () => {
  const SIZES = {
    ntfy: ({ message }: Request['body']) => [Buffer.byteLength(message), 4095, message] as const,
    discord: ({ content }: Request['body']) => [content.length, 2000, content] as const,
    telegram: ({ text }: Request['body']) => [text.length, 4096, text] as const,
  };

  it.each(KINDS.flatMap((kind) => [[kind, 40, 1] as const, [kind, 1, 12] as const]))(
    'fits %s with %i clusters of %i problems, and keeps the first problem',
    async (kind, clusters, problems) => {
      const { body } = await requestFor(kind, outageMessage(LINES[kind](), clusters, problems));
      const [size, limit, text] = SIZES[kind](body);
      expect(size).toBeLessThanOrEqual(limit);
      expect(text).toContain('Problem0. é');
      expect(text).toContain(': skep status');
    },
  );
});

describe('a response', () => {
  const resultFor = (kind: keyof typeof LINES, status: number, body: unknown) => {
    reply = { status, body: typeof body === 'string' ? body : JSON.stringify(body) };
    return deliver(LINES[kind](), aMessage('title', 'line'));
  };

  it.each(KINDS)('of 200 from another web server does not count as a delivery to %s', async (kind) => {
    const why = 'responded with HTTP 200 but did not confirm the message, so the URL may be wrong';
    for (const body of ['<html>', { ok: false }, { ok: true, id: 'x'.repeat(70_000) }])
      expect(await resultFor(kind, 200, body)).toEqual({ ok: false, why, waitMs: 0 });
  });

  it.each([
    ['slack', '<!DOCTYPE html><html>', false],
    ['teams', '<html lang="en">', false],
    ['slack', 'ok', true],
    ['json', '<!DOCTYPE html><html>', true],
  ])('of 200 from %s with the HTML %j is a delivery: %s', async (kind, body, ok) => {
    reply = { status: 200, body, headers: { 'content-type': 'text/html; charset=utf-8' } };
    expect(await deliver(`${kind} ${origin()}/hook`, aMessage('title'))).toMatchObject({ ok });
  });

  it.each([
    ['discord', { retry_after: 64.57 }, 65_000],
    ['telegram', { ok: false, parameters: { retry_after: 90 } }, 90_000],
    ['telegram', { ok: false, parameters: { retry_after: 1e9 } }, 3_600_000],
    ['ntfy', { code: 42901 }, 0],
  ] as const)('of 429 from %s with %j delays the next attempt by %i ms', async (kind, body, waitMs) => {
    expect(await resultFor(kind, 429, body)).toEqual({ ok: false, why: 'responded with HTTP 429', waitMs });
  });

  it.each([
    ['ntfy', 403, {}, 'needs an access token', false],
    ['discord', 404, {}, 'the webhook was deleted', true],
    ['discord', 400, { code: 220_001 }, 'forum channel', false],
    ['telegram', 400, { description: 'Bad Request: message thread not found SECRET' }, 'no such topic', false],
    ['telegram', 401, {}, 'token is wrong', true],
    ['telegram', 403, {}, 'check the chat ID', false],
    ['telegram', 400, { parameters: { migrate_to_chat_id: -1009 } }, 'change the chat ID to -1009', true],
  ] as const)('from %s with %i and %j is explained without quoting it', async (kind, status, body, cause, isFinal) => {
    const result = await resultFor(kind, status, { description: 'SECRET', message: 'SECRET', ...body });
    expect(result).toEqual({ ok: false, why: expect.stringContaining(cause), waitMs: isFinal ? Infinity : 0 });
    expect(JSON.stringify(result)).not.toContain('SECRET');
  });
});

describe('the notify file', () => {
  it('allows a comment after a line', () => {
    const text = '# ops\r\nslack https://s.test/a#b  # on call\r\nheartbeat https://h.test/a\t#weekly';
    expect(parseReceivers(text)).toMatchObject({
      receivers: [{ url: 'https://s.test/a#b', line: 2 }],
      heartbeats: [{ url: 'https://h.test/a' }],
      errors: [],
    });
  });

  it.each([
    ['ntfy https://ntfy.test/', 'must end with a topic'],
    ['ntfy https://ntfy.test/SECRET.x', 'must end with a topic'],
    ['ntfy https://ntfy.test/a SECRET', 'must start with tk_'],
    ['discord https://discord.test/a SECRET', 'unexpected text'],
    ['telegram https://t.test/1:SECRET 5', "must end with the bot's token"],
    ['telegram https://t.test/bot1:SECRET', 'must be a chat ID'],
    ['telegram https://t.test/bot1:SECRET ops', 'must be a chat ID'],
  ])('rejects %s', (line, error) => {
    const parsed = JSON.stringify(parseReceivers(line));
    expect(parsed).toContain(error);
    expect(parsed).not.toContain('SECRET');
  });
});
