import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/base/random.ts';
import { createVirtualClock } from '../../src/base/virtual-clock.ts';
import type { StatusStore } from '../../src/controller/store/status-files.ts';
import type { FleetName } from '../../src/model/fleet-name.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { alertReasonsOf } from '../../src/model/status/alert-reasons.ts';
import type { IndexFile, SentAlertsFile } from '../../src/model/status/fleet-status.ts';
import { notify } from '../../src/notify/notify.ts';
import { RECEIVER_KINDS } from '../../src/notify/receivers.ts';
import type { DeliveryReport } from '../../src/notify/watchdog.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { collectEvents } from '../controller/loop/support/collect-events.ts';

/** A real server takes the messages, and time is virtual. */

type Row = IndexFile['clusters'][number];
interface Got {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly body: { readonly [key: string]: unknown };
}
interface Block {
  readonly type: string;
  readonly inlines: readonly { readonly text: string }[];
}
type Heard = Parameters<StatusStore['onChange']>[0];
interface Reply {
  readonly status: number;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

const MINUTE = 60_000;
const OK: Reply = { status: 200 };
const FINE: Row = {
  name: 'shop',
  phase: 'Ready',
  provider: 'aws',
  simulated: false,
  declared: 3,
  ready: 3,
  because: 'everything is as declared.',
};
const held = (because: string) => ({ troubles: [{ reason: 'QuorumLost', because }] });
const degraded = (because: string) => ({ troubles: [{ reason: 'Degraded', because }] });
const HELD = held('held: every change; to resolve: skep recover shop');
const DEGRADED = degraded('waits: shop-web-x1y2 joins');

let server: Server;
let directory: string;
let got: Got[];
let reply: Reply;

beforeEach(async () => {
  got = [];
  reply = OK;
  directory = mkdtempSync(join(tmpdir(), 'skep-notify-'));
  server = createServer(async (request, response) => {
    const text = (await request.toArray()).join('');
    got.push({ path: request.url ?? '', headers: request.headers, text, body: JSON.parse(text) });
    response.writeHead(reply.status, reply.headers).end(reply.body ?? `cannot find ${request.url}`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
  rmSync(directory, { recursive: true });
});

const origin = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

/** A controller that leads and keeps these clusters. */
function createFleet() {
  const clock = createVirtualClock(1_800_000_000_000, async () => {
    do await new Promise((resolve) => setImmediate(resolve));
    while (isRunning && clock.sleepers() === 0);
  });
  let isRunning = false;
  const sink = collectEvents();
  const random = seededRandom(1);
  const file = join(directory, 'notify');
  const fleet = {
    ...{ clock, sink, file, rows: [FINE] as readonly Row[] | null, told: null as SentAlertsFile | null },
    fleet: {} as FleetName,
    /** Hears of each new status. */
    heard: (() => {}) as Heard,
    /** Is called before each look, so that a test may change something while skep leads. */
    looks: () => {},
    /** The report after the last poll. */
    deliveries: null as DeliveryReport | null,
  };
  const statuses = {
    readIndex: async () => {
      fleet.looks();
      const [apiVersion, kind] = ['skep/v1alpha1', 'FleetIndex'] as const;
      return fleet.rows && { apiVersion, kind, clusters: [...fleet.rows] };
    },
    readSentAlerts: async () => fleet.told,
    onChange: (heard: Heard) => {
      fleet.heard = heard;
      return () => {};
    },
    writeSentAlerts: async (written: SentAlertsFile) =>
      Boolean(Object.assign(fleet, { told: structuredClone(written) })),
  };
  return Object.assign(fleet, {
    tell: (...lines: string[]) => writeFileSync(file, lines.join('\n')),
    /** Leads for this long and answers the titles of what came meanwhile. */
    async lead(ms: number): Promise<readonly string[]> {
      const before = got.length;
      const stop = new AbortController();
      const onDeliveries = (deliveries: DeliveryReport) => void Object.assign(fleet, { deliveries });
      isRunning = true;
      const ended = notify(
        { file, fleet: fleet.fleet, statuses, onDeliveries, clock, random, sink },
        stop.signal,
      ).finally(() => {
        isRunning = false;
      });
      await clock.step(ms);
      stop.abort();
      await ended;
      return got.slice(before).map(({ body }) => titleOf(body));
    },
  });
}

const titleOf = (body: Got['body']): string =>
  String(body.text ?? (body.data as { title?: string } | undefined)?.title).split('\n')[0] ?? '';

/** A fleet whose receiver had its first message. */
async function aKnownFleet(line = `slack ${origin()}/services/T0/SECRET`) {
  const fleet = createFleet();
  fleet.tell(line);
  expect(await fleet.lead(2 * MINUTE)).toEqual(['skep will send alerts here']);
  return fleet;
}

describe('notifications', () => {
  it('greet a new receiver once, even across a restart', async () => {
    const fleet = await aKnownFleet();
    expect(got[0]?.text).toContain('Managing 1 cluster. Alerts are sent for problems that last 2 minutes.');
    expect(await fleet.lead(10 * MINUTE)).toEqual([]);
  });

  it('report a failing receiver and an invalid line, until they are fixed', async () => {
    const fleet = createFleet();
    fleet.tell(`slack ${origin()}/services/T0/SECRET`, 'slak https://SECRET.test');
    reply = { status: 500 };
    await fleet.lead(MINUTE);
    expect(fleet.deliveries).toEqual({
      fileErrors: [expect.stringMatching(/^line 2: must start with/)],
      failures: [
        { receiver: expect.stringMatching(/^slack 127.0.0.1:\d+ \(line 1\)$/), why: 'responded with HTTP 500' },
      ],
      isUndeliverable: true,
    });
    fleet.tell(`slack ${origin()}/services/T0/SECRET`);
    fleet.looks = () => {
      if (fleet.deliveries?.fileErrors.length === 0) reply = OK;
    };
    await fleet.lead(3 * MINUTE);
    expect(fleet.deliveries).toEqual({ fileErrors: [], failures: [], isUndeliverable: false });
  });

  it('do not count clusters in the greeting before any has a status', async () => {
    const fleet = createFleet();
    fleet.rows = [];
    fleet.tell(`slack ${origin()}/services/T0/SECRET`);
    expect(await fleet.lead(MINUTE)).toEqual(['skep will send alerts here']);
    expect(got[0]?.text).not.toContain('Managing');
  });

  it('exclude deleted clusters from the count in the greeting', async () => {
    const fleet = createFleet();
    fleet.rows = [FINE, { ...FINE, name: 'old', phase: 'Deleted' }];
    fleet.tell(`slack ${origin()}/services/T0/SECRET`);
    await fleet.lead(2 * MINUTE);
    expect(got[0]?.text).toContain('Managing 1 cluster.');
  });

  it('alert once on a persistent problem, and again after a day', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...DEGRADED }];
    expect(await fleet.lead(110_000), 'skep repairs most things in this time').toEqual([]);
    expect(await fleet.lead(10 * MINUTE)).toEqual(['shop is unhealthy']);
    expect(got.at(-1)?.body.text).toBe('shop is unhealthy\nDegraded. waits: shop-web-x1y2 joins');
    fleet.rows = [{ ...FINE, ...degraded('waits: another sentence') }];
    expect(await fleet.lead(10 * MINUTE)).toEqual([]);
    for (const [id, known] of Object.entries(fleet.told?.receivers ?? {})) {
      const aDayAgo = known.map((trouble) => ({ ...trouble, toldAt: trouble.toldAt - 24 * 60 * MINUTE }));
      fleet.told = { kind: 'ToldTroubles', receivers: { [id]: aDayAgo } };
    }
    expect(await fleet.lead(10 * MINUTE)).toEqual(['shop is unhealthy']);
  });

  it('ask for confirmation of a held deletion instead of reporting a problem', async () => {
    const fleet = await aKnownFleet();
    const hold = {
      reason: 'DeletionHeld' as const,
      what: 'delete shop',
      why: 'its deletionPolicy is Confirm',
      since: '',
    };
    const { status } = aStatus('shop', { phase: 'Held', holds: [{ ...hold, release: 'restore the cluster spec' }] });
    fleet.rows = [{ ...FINE, phase: 'Held', troubles: [...alertReasonsOf(status)] }];
    expect(await fleet.lead(10 * MINUTE)).toEqual(['shop waits for confirmation']);
    expect(String(got.at(-1)?.body.text).split('\n')[1]).toBe(
      'its spec was removed, and skep retains the cluster until an operator decides, because its deletionPolicy is Confirm. What you can do: restore the cluster spec',
    );
  });

  it('start with the fleet name, and link to the page of each cluster', async () => {
    const fleet = await aKnownFleet();
    fleet.fleet = { name: 'production', url: 'https://ops.example.com/skep/' };
    fleet.rows = [{ ...FINE, ...HELD }];
    expect(await fleet.lead(MINUTE)).toEqual(['production: shop is unhealthy']);
    expect(String(got.at(-1)?.body.text).split('\n').at(-1)).toBe('https://ops.example.com/skep/clusters/shop');
    fleet.tell(`teams ${origin()}/teams`, `json ${origin()}/hook`);
    await fleet.lead(2 * MINUTE);
    const [card, data] = ['/teams', '/hook'].map((path) => got.findLast((one) => one.path === path)?.text);
    const url = 'https://ops.example.com/skep/clusters/shop';
    expect(card).toContain(`"selectAction":{"type":"Action.OpenUrl","url":"${url}"}`);
    expect(JSON.parse(data ?? '').data).toMatchObject({ fleet: 'production', clusters: [{ name: 'shop', url }] });
    fleet.rows = [FINE];
    await fleet.lead(5 * MINUTE);
    expect(JSON.parse(got.at(-1)?.text ?? '')).toMatchObject({ data: { lines: expect.arrayContaining([url]) } });
  });

  it('alert on a lost quorum after 30 s, and once on recovery', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...HELD }];
    expect(await fleet.lead(40_000)).toEqual(['shop is unhealthy']);
    fleet.rows = [FINE];
    expect(await fleet.lead(10 * MINUTE)).toEqual(['Resolved in shop: Quorum lost']);
    expect(got.at(-1)?.text).toContain('No cluster has an active alert.');
    expect(await fleet.lead(10 * MINUTE)).toEqual([]);
  });

  it('send at most one message a minute for an outage of a thousand clusters, and one on recovery', async () => {
    const fleet = await aKnownFleet();
    const names = Array.from({ length: 1000 }, (_, index) => `c${String(index).padStart(3, '0')}`);
    fleet.rows = names.map((name) => ({ ...FINE, name, ...(name === 'c500' ? HELD : DEGRADED) }));
    expect(await fleet.lead(5 * MINUTE)).toEqual(['c500 is unhealthy', '999 clusters are unhealthy']);
    const lines = String(got.at(-1)?.body.text).split('\n');
    expect(lines).toHaveLength(13);
    expect(lines.slice(-2)).toEqual(['And 989 more: skep status', 'Other alerts remain active in: c500.']);
    fleet.rows = names.map((name) => ({ ...FINE, name }));
    expect(await fleet.lead(5 * MINUTE)).toEqual(['Resolved: the alerts of 1000 clusters']);
    expect(got.at(-1)?.text).toContain('c008, c009 and 990 more.');
  });

  it('report once that most clusters have recovered, and list all of them in the JSON payload', async () => {
    const fleet = await aKnownFleet(`json ${origin()}/hook`);
    const names = Array.from({ length: 30 }, (_, index) => `c${index}`);
    fleet.rows = names.map((name) => ({ ...FINE, name, ...DEGRADED }));
    expect(await fleet.lead(3 * MINUTE)).toEqual(['30 clusters are unhealthy']);
    expect(got.at(-1)?.body).toMatchObject({ data: { began: names, ended: [] } });
    const with3 = (...ill: string[]) => names.map((name) => ({ ...FINE, name, ...(ill.includes(name) && DEGRADED) }));
    fleet.rows = with3('c1', 'c2', 'c3');
    expect(await fleet.lead(5 * MINUTE)).toEqual(['Resolved: the alerts of 27 clusters']);
    const { lines, ended } = (got.at(-1)?.body.data ?? {}) as { lines: string[]; ended: string[] };
    expect([lines.at(-1), ended.length]).toEqual(['Other alerts remain active in: c1, c2, c3.', 27]);
    fleet.rows = with3('c1');
    expect(await fleet.lead(5 * MINUTE)).toEqual([]);
    fleet.rows = with3();
    expect(await fleet.lead(5 * MINUTE)).toEqual(['Resolved: the alerts of 3 clusters']);
  });

  it('do not treat an unreadable fleet as healthy', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...HELD }];
    expect(await fleet.lead(MINUTE)).toHaveLength(1);
    fleet.rows = null;
    expect(await fleet.lead(10 * MINUTE)).toEqual([]);
  });
});

describe('a pending deletion', () => {
  const why =
    'this cluster will be deleted at 10:00 unless its spec file is restored; to keep it without one: skep pause shop';
  const COMING: Row = {
    ...{ ...FINE, phase: 'Deleting', because: why, deletesAt: '2026-12-21T10:00:00Z' },
    troubles: [{ reason: 'DocumentMissing', because: why }],
  };
  const GONE: Row = { ...FINE, phase: 'Deleted', because: 'deleted; nothing of it is left.' };

  it('is notified immediately and once, even right after another message or across a restart, as is its completion', async () => {
    const fleet = await aKnownFleet();
    const blog = { ...FINE, ...HELD, name: 'blog' };
    fleet.rows = [FINE, blog];
    expect(await fleet.lead(40_000)).toEqual(['blog is unhealthy']);
    fleet.rows = [COMING, blog];
    expect(await fleet.lead(1_000)).toEqual(['shop will be deleted']);
    expect(got.at(-1)?.text).toContain('DocumentMissing. this cluster will be deleted at 10:00');
    expect(await fleet.lead(20_000)).toEqual([]);
    fleet.rows = [{ ...FINE, phase: 'Deleting', because: 'remove shop-web-x1y2' }, blog];
    expect(await fleet.lead(3 * MINUTE)).toEqual([]);
    fleet.rows = [GONE, blog];
    expect(await fleet.lead(MINUTE + 10_000)).toEqual(['shop was deleted']);
    expect(await fleet.lead(10 * MINUTE)).toEqual([]);
  });

  it('that is canceled is notified with the cluster state, and again if it is rescheduled', async () => {
    const fleet = await aKnownFleet(`json ${origin()}/hook`);
    fleet.rows = [COMING];
    await fleet.lead(1_000);
    fleet.rows = [{ ...FINE, phase: 'Paused', because: 'held: every change, because paused by ada' }];
    expect(await fleet.lead(2 * MINUTE)).toEqual(['shop is no longer pending deletion']);
    expect(got.at(-1)?.body).toMatchObject({
      type: 'skep.over',
      data: {
        ended: ['shop'],
        lines: ['shop: held: every change, because paused by ada', 'No cluster has an active alert.'],
      },
    });
    fleet.rows = [COMING];
    expect(await fleet.lead(20_000)).toEqual(['shop will be deleted']);
  });

  it('is notified again if controller downtime postponed it significantly', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [COMING];
    await fleet.lead(1_000);
    fleet.rows = [{ ...COMING, deletesAt: '2026-12-21T10:00:20Z' }];
    expect(await fleet.lead(2 * MINUTE)).toEqual([]);
    fleet.rows = [{ ...COMING, deletesAt: '2026-12-22T08:00:00Z' }];
    expect(await fleet.lead(2 * MINUTE)).toEqual(['shop will be deleted']);
  });

  it('is not reported for a released swarm', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...HELD }];
    await fleet.lead(MINUTE);
    fleet.rows = [{ ...FINE, phase: 'Deleted', because: 'given back: its swarm goes on as it is.' }];
    expect(await fleet.lead(5 * MINUTE)).toEqual(['shop was released']);
  });

  it('is sent to a new receiver right after the greeting', async () => {
    const fleet = createFleet();
    fleet.tell(`slack ${origin()}/a`);
    fleet.rows = [COMING, { ...FINE, ...HELD, name: 'blog' }];
    expect(await fleet.lead(1_000)).toEqual(['skep will send alerts here', 'shop will be deleted']);
  });

  it('wakes the notifier, which otherwise polls', async () => {
    const fleet = await aKnownFleet();
    const told = fleet.lead(5_000);
    await fleet.clock.sleep(1_000, new AbortController().signal);
    fleet.rows = [COMING];
    fleet.heard('shop' as ClusterName, aStatus('shop', { deletesAt: '2026-12-21T10:00:00Z' }));
    expect(await told).toEqual(['shop will be deleted']);
  });

  it('is retried soon for a failed receiver, unless it sent Retry-After', async () => {
    const fleet = await aKnownFleet();
    reply = { status: 503 };
    fleet.rows = [COMING];
    expect(await fleet.lead(25_000)).toHaveLength(3);
    reply = { status: 429, headers: { 'retry-after': '600' } };
    expect(await fleet.lead(MINUTE)).toHaveLength(1);
  });
});

describe('a failing receiver', () => {
  it('gets the current state when it recovers, and no resolved alerts', async () => {
    const fleet = await aKnownFleet();
    reply = { status: 503 };
    fleet.rows = [{ ...FINE, ...DEGRADED }];
    expect(await fleet.lead(4 * MINUTE)).toEqual(['shop is unhealthy', 'shop is unhealthy']);
    fleet.rows = [FINE, { ...FINE, ...HELD, name: 'blog' }];
    reply = OK;
    expect(await fleet.lead(10 * MINUTE)).toEqual(['blog is unhealthy']);
  });

  it('is not contacted until Retry-After has passed', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...DEGRADED }];
    reply = { status: 429, headers: { 'retry-after': '1200' } };
    expect(await fleet.lead(20 * MINUTE)).toHaveLength(1);
    reply = OK;
    expect(await fleet.lead(5 * MINUTE)).toHaveLength(1);
  });

  it('gets the same ID for a retried message, as long as the text and the problem are unchanged', async () => {
    const fleet = await aKnownFleet(`json ${origin()}/hook`);
    reply = { status: 503 };
    const begin = fleet.clock.now();
    fleet.looks = () => {
      const minutes = (fleet.clock.now() - begin) / MINUTE;
      const trouble = minutes < 4 ? DEGRADED : degraded('waits: another sentence');
      fleet.rows = [{ ...FINE, ...(minutes < 6 || minutes > 7 ? trouble : {}) }];
    };
    expect(await fleet.lead(20 * MINUTE)).toHaveLength(5);
    const ids = got.slice(1).map(({ headers }) => headers['webhook-id']);
    expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 2, 3, 3]);
  });

  it('gets no more messages after HTTP 410, until the file changes', async () => {
    const line = `json ${origin()}/hook`;
    const fleet = await aKnownFleet(line);
    fleet.rows = [{ ...FINE, ...HELD }];
    reply = { status: 410 };
    const back = fleet.clock.now() + 20 * MINUTE;
    fleet.looks = () => {
      if (fleet.clock.now() < back) return;
      reply = OK;
      fleet.tell('# it is back', line);
    };
    expect(await fleet.lead(25 * MINUTE)).toEqual(['shop is unhealthy', 'shop is unhealthy']);
    expect(fleet.sink.events.find(({ code }) => code === 'SKP512')?.data.what).toBe(
      `json ${new URL(origin()).host} (line 1): responded with HTTP 410; skep retries when ${fleet.file} changes`,
    );
  });

  it('is tried as soon as its token changes, also across a restart, and again as soon as that is corrected', async () => {
    const accepted = { status: 200, body: '{"id":"1"}' };
    const fleet = createFleet();
    const useToken = (token: string) => fleet.tell(`ntfy ${origin()}/topic ${token}`);
    const tokens = () => got.splice(0).map(({ headers }) => headers.authorization?.split(' ')[1]);
    reply = accepted;
    useToken('tk_first');
    await fleet.lead(2 * MINUTE);
    expect(tokens()).toEqual(['tk_first']);

    reply = { status: 403 };
    useToken('tk_wrong');
    // The attempts are 1, 2, 4 and 8 minutes apart, so the next one is not due for 13 minutes.
    const correctedAt = fleet.clock.now() + 17 * MINUTE;
    let failures: DeliveryReport['failures'] | undefined;
    fleet.looks = () => {
      if (fleet.clock.now() < correctedAt) return;
      failures ??= fleet.deliveries?.failures;
      reply = accepted;
      useToken('tk_right');
    };
    await fleet.lead(18 * MINUTE);
    expect([failures?.length, fleet.deliveries?.failures]).toEqual([1, []]);
    expect(tokens()).toEqual([...Array(5).fill('tk_wrong'), 'tk_right']);

    await fleet.lead(5 * MINUTE);
    expect(tokens()).toEqual([]);
    expect(JSON.stringify(fleet.told)).not.toContain('tk_');
  });

  it('is logged once, by host name only', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...DEGRADED }];
    reply = { status: 404 };
    await fleet.lead(20 * MINUTE);
    expect(got.length).toBeGreaterThan(4);
    const told = fleet.sink.events.filter(({ code }) => code === 'SKP512').map(({ data }) => data.what);
    expect(told).toEqual([`slack ${new URL(origin()).host} (line 1): responded with HTTP 404; skep will retry`]);
    expect(JSON.stringify([fleet.sink.events, fleet.told])).not.toMatch(/SECRET/);
  });

  it('cannot redirect skep', async () => {
    const fleet = createFleet();
    fleet.tell(`slack ${origin()}/a`);
    reply = { status: 307, headers: { location: `${origin()}/elsewhere` } };
    await fleet.lead(MINUTE / 2);
    expect(got.map(({ path }) => path)).toEqual(['/a']);
    expect(fleet.sink.events[0]?.data.what).toContain('skep does not follow redirects: correct the URL');
  });

  it('does not block other receivers', async () => {
    const fleet = createFleet();
    const closed = createServer().listen(0, '127.0.0.1');
    await once(closed, 'listening');
    const { port } = closed.address() as AddressInfo;
    await new Promise((resolve) => closed.close(resolve));
    fleet.tell(`slack http://127.0.0.1:${port}/`, `json ${origin()}/json`);
    expect(await fleet.lead(MINUTE)).toEqual(['skep will send alerts here']);
    expect(fleet.sink.events[0]?.data.what).toBe(
      `slack 127.0.0.1:${port} (line 1): cannot connect (ECONNREFUSED); skep will retry`,
    );
  });
});

describe('user-supplied text', () => {
  const because = 'service "<!channel>" & [a](http://b) **c** \u202edrow';

  it('cannot mention anyone in Slack', async () => {
    const fleet = await aKnownFleet();
    fleet.rows = [{ ...FINE, ...held(because) }];
    await fleet.lead(MINUTE);
    expect(got.at(-1)?.body).toEqual({
      text: 'shop is unhealthy\nQuorumLost. service "&lt;!channel&gt;" &amp; [a](http://b) **c** \\u202edrow',
      mrkdwn: false,
      unfurl_links: false,
    });
  });

  it('is plain text in Teams', async () => {
    const fleet = createFleet();
    fleet.tell(`teams ${origin()}/workflow?sig=SECRET`);
    await fleet.lead(MINUTE);
    fleet.rows = [{ ...FINE, ...held(because) }];
    await fleet.lead(MINUTE);
    const { attachments } = (got.at(-1)?.body ?? {}) as { attachments: { content: { body: Block[] } }[] };
    const blocks = attachments[0]?.content.body ?? [];
    expect(blocks.map(({ type }) => type)).toEqual(['RichTextBlock', 'RichTextBlock']);
    expect(blocks[1]?.inlines[0]?.text).toContain('<!channel>" & [a](http://b) **c** \\u202e');
  });
});

describe('a Teams card', () => {
  it('shows details for fewer clusters if it would be too long, and counts the rest', async () => {
    const fleet = createFleet();
    fleet.tell(`teams ${origin()}/workflow`);
    await fleet.lead(MINUTE);
    const reasons = ['Degraded', 'StacksNotReady', 'StackNeedsHuman', 'ReplacementHeld'];
    const troubles = reasons.map((reason) => ({ reason, because: 'long '.repeat(120) }));
    fleet.rows = Array.from({ length: 30 }, (_, index) => ({ ...FINE, name: `c${index}`, troubles }));
    await fleet.lead(3 * MINUTE);
    expect(got).toHaveLength(2);
    expect(Buffer.byteLength(got[1]?.text ?? '')).toBeLessThanOrEqual(18_000);
    const { attachments } = (got[1]?.body ?? {}) as { attachments: { content: { body: Block[] } }[] };
    const lines = attachments[0]?.content.body.map(({ inlines }) => inlines[0]?.text) ?? [];
    const detailed = (lines.length - 2) / reasons.length;
    expect(detailed).toBeGreaterThan(3);
    expect([lines[0], lines.at(-1)]).toEqual(['30 clusters are unhealthy', `And ${30 - detailed} more: skep status`]);
  });
});

describe('a webhook', () => {
  const key = 'MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';
  const sign = (id: unknown, timestamp: unknown, text: string): string =>
    `v1,${createHmac('sha256', Buffer.from(key, 'base64')).update(`${id}.${timestamp}.${text}`).digest('base64')}`;

  it('is signed as in the Standard Webhooks example', async () => {
    expect(sign('msg_p5jXN8AQM9LWM0D4loKWxJek', 1614265330, '{"test": 2432232314}')).toBe(
      'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=',
    );
    const fleet = createFleet();
    fleet.tell(`json ${origin()}/hook whsec_${key}`);
    await fleet.lead(MINUTE);
    fleet.rows = [{ ...FINE, ...HELD }];
    await fleet.lead(MINUTE);
    const [first, second] = got;
    for (const { headers, text } of got)
      expect(headers['webhook-signature']).toBe(sign(headers['webhook-id'], headers['webhook-timestamp'], text));
    expect(first?.headers['webhook-id']).not.toBe(second?.headers['webhook-id']);
    expect(second?.body).toEqual({
      type: 'skep.trouble',
      timestamp: new Date(Number(second?.headers['webhook-timestamp']) * 1000).toISOString(),
      data: {
        title: 'shop is unhealthy',
        lines: ['QuorumLost. held: every change; to resolve: skep recover shop'],
        clusters: [{ name: 'shop', simulated: false, ...HELD }],
        began: ['shop'],
        ended: [],
      },
    });
  });
});

describe('the notify file', () => {
  it.each(RECEIVER_KINDS)('has an example for %s in the docs', (kind) => {
    const page = readFileSync(new URL('../../docs/guides/monitoring.md', import.meta.url), 'utf8');
    expect(page).toMatch(new RegExp(`^${kind} +https://`, 'm'));
  });

  it('may have a key longer than the standard allows, with a warning', async () => {
    const fleet = createFleet();
    fleet.tell(`json ${origin()}/hook whsec_${'A'.repeat(88)}`);
    expect(await fleet.lead(MINUTE)).toHaveLength(1);
    expect(fleet.sink.events.find(({ code }) => code === 'SKP513')?.data.what).toContain(
      'line 1: the key is longer than the 64 bytes',
    );
  });

  it('is reloaded, and its validation errors contain no secret', async () => {
    const fleet = createFleet();
    await fleet.lead(MINUTE);
    fleet.tell(
      '# ours',
      '',
      `slack ${origin()}/good`,
      'https://hooks/SECRET',
      'slack ftp://a/SECRET',
      'teams https://a:SECRET@b/',
      'slack https://a SECRET',
      'json https://a SECRET',
      'json https://a whsec_short SECRET',
    );
    expect(await fleet.lead(MINUTE)).toHaveLength(1);
    const told = fleet.sink.events.filter(({ code }) => code === 'SKP513').map(({ data }) => String(data.what));
    expect(told[0]).toContain('no such file');
    expect(told.slice(1)).toEqual([
      `${fleet.file}: line 4: must start with slack, teams, ntfy, discord, telegram, json or heartbeat; line 5: the second field must be a URL with https:// or http://; line 6: the URL must not contain a user name or password; line 7: unexpected text after the URL; line 8: the key must be whsec_ followed by base64, e.g. from: echo whsec_$(openssl rand -base64 32); line 9: unexpected text after the URL`,
    ]);
  });
});
