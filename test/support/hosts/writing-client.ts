import { once } from 'node:events';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

const INTERVAL_MS = 500;
const TIMEOUT_MS = 10_000;

interface Target {
  readonly host: string;
  readonly roots: string[];
  /** The current A records of the host. */
  addresses(): readonly string[];
}

/** Writes numbered rows over HTTPS, one after another and to each address in turn. It repeats no request. */
export function startWritingClient({ host, roots, addresses }: Target) {
  const acknowledged: string[] = [];
  let period = { requests: 0, failed: 0, longestGapMs: 0 };
  let acknowledgedAt = performance.now();
  let turn = 0;
  let isStopped = false;

  async function request(path: string): Promise<string> {
    const address = addresses()[turn++ % addresses().length];
    const options = { host: address, path, servername: host, headers: { host }, ca: roots, agent: false };
    const sent = get({ ...options, signal: AbortSignal.timeout(TIMEOUT_MS) });
    sent.on('error', () => {}); // reading the response rejects too
    return text((await once(sent, 'response'))[0]);
  }

  async function write(): Promise<void> {
    for (let row = 0; !isStopped; row++) {
      const isStored = (await request(`/cgi-bin/app?${row}`).catch(String)) === 'stored\n';
      period.requests += 1;
      period.longestGapMs = Math.max(period.longestGapMs, performance.now() - acknowledgedAt);
      if (isStored) {
        acknowledged.push(String(row));
        acknowledgedAt = performance.now();
      } else period.failed += 1;
      await setTimeout(INTERVAL_MS);
    }
  }
  const writing = write();

  return {
    acknowledged: acknowledged as readonly string[],
    request,
    /** The counts since the previous call. */
    endPeriod() {
      const ended = period;
      period = { requests: 0, failed: 0, longestGapMs: 0 };
      return ended;
    },
    stop(): Promise<void> {
      isStopped = true;
      return writing;
    },
  };
}
