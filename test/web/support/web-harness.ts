import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { EventCode } from '../../../src/base/events.ts';
import type { PendingIntent } from '../../../src/controller/store/inbox.ts';
import { indexRowOf } from '../../../src/model/status/index-row.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { createApp } from '../../../src/web/app.ts';
import type { LoggedEvent, WebDependencies } from '../../../src/web/dependencies.ts';
import type { PeerProcess } from '../../../src/web/peer-process.ts';
import { NOW } from '../../cli/support/cli-context.ts';
import { put, putController, putStatus } from '../../cli/support/status-builder.ts';
import { createFakeClock, type FakeClock } from '../../support/fake-clock.ts';
import { removeFolder } from '../../support/remove-folder.ts';

export const TOKENS = { ada: 'a'.repeat(32), eye: 'e'.repeat(32), proxy: 'p'.repeat(32) };
const FILE = `act ada ${TOKENS.ada}\nview eye ${TOKENS.eye}\nact * ${TOKENS.proxy}\n`;

interface Overrides {
  readonly as?: keyof typeof TOKENS;
  /** Where the connection comes from. */
  readonly from?: string;
  /** Of the protocol. */
  readonly httpVersion?: string;
  /** The program at the other end, where that is on this host. */
  readonly through?: PeerProcess;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sends a form. */
  readonly form?: Readonly<Record<string, string>>;
  readonly json?: unknown;
}

export interface WebHarness {
  readonly dir: string;
  readonly clock: FakeClock;
  readonly needs: WebDependencies;
  readonly left: PendingIntent[];
  readonly told: EventCode[];
  readonly events: LoggedEvent[];
  /** Shows these clusters, as a controller would. */
  show(...files: readonly StatusFile[]): Promise<void>;
  ask(path: string, overrides?: Overrides): Promise<Response>;
  text(path: string, overrides?: Overrides): Promise<string>;
}

export async function createWebHarness(over: Partial<WebDependencies> = {}): Promise<WebHarness> {
  const dir = await mkdtemp(join(tmpdir(), 'skep-web-'));
  onTestFinished(() => removeFolder(dir));
  const clock = createFakeClock(NOW);
  const left: PendingIntent[] = [];
  const told: EventCode[] = [];
  const events: LoggedEvent[] = [];
  const needs: WebDependencies = {
    paths: { specs: join(dir, 'clusters'), status: join(dir, 'status'), state: dir },
    clock,
    version: '0.5.0',
    sink: { emit: (code) => void told.push(code) },
    metrics: { read: async () => ({ contentType: 'text/plain; version=0.0.4', text: 'skep_leading 1\n' }) },
    queueIntent: async (pending) => void left.push(pending),
    isWaiting: async (id) => left.some(({ intent }) => intent.id === id),
    events: async () => events,
    ...over,
  };
  await put(dir, 'web-token', FILE);
  await putController(dir);
  const ends = new WeakMap<object, PeerProcess>();
  const app = createApp(needs, async (socket) => ends.get(socket) ?? { description: 'curl', mayBeProxy: false });
  async function ask(path: string, overrides: Overrides = {}): Promise<Response> {
    const { as, from = '127.0.0.1', httpVersion = '1.1', through, headers, form, json } = overrides;
    const body = form ? new URLSearchParams(form) : json === undefined ? null : JSON.stringify(json);
    const init: RequestInit = {
      method: body === null ? 'GET' : 'POST',
      headers: {
        host: 'localhost:7537',
        ...(as && { authorization: `Bearer ${TOKENS[as]}` }),
        ...(json !== undefined && { 'content-type': 'application/json' }),
        ...headers,
      },
      body,
    };
    const socket = { remoteAddress: from, localPort: 7537 };
    if (through) ends.set(socket, through);
    return app.request(path, init, { incoming: { httpVersion, socket } });
  }
  return {
    ...{ dir, clock, needs, left, told, events, ask },
    async show(...files) {
      for (const file of files) await putStatus(dir, file);
      const clusters = files.map(indexRowOf);
      await put(dir, 'status/index.json', { apiVersion: 'skep/v1alpha1', kind: 'FleetIndex', clusters });
      await clock.step(10_000);
      await putController(dir, { beatAt: new Date(clock.now()).toISOString() });
    },
    text: async (path, overrides) => (await ask(path, overrides)).text(),
  };
}
