import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Context } from 'hono';
import type { Clock } from '../base/clock.ts';

/** A page that is rendered once for all requests. */
export interface Page {
  readonly text: string;
  readonly packed: Uint8Array<ArrayBuffer>;
  readonly etag: string;
}

interface CachedPage {
  readonly lookedAt: number;
  readonly made: Promise<{ readonly stamp: string; readonly page: Page }>;
}

/** `stamp` is a cheap change check. `make` renders the page again only if the stamp changed. */
export type PageCache = (key: string, stamp: () => Promise<string>, make: () => Promise<string>) => Promise<Page>;

/** Even hundreds of open tabs cause only one file check per half second. */
const RECHECK_INTERVAL_MS = 500;
/** Enough for the pages that users have open. Evicted pages are rendered again. */
const MAX_CACHED_PAGES = 100;

const pack = promisify(gzip);

export function createPageCache(clock: Clock): PageCache {
  const kept = new Map<string, CachedPage>();
  return async (key, stampOf, make) => {
    const known = kept.get(key);
    if (known && clock.monotonic() - known.lookedAt < RECHECK_INTERVAL_MS) return (await known.made).page;
    // A failed render is retried.
    const last = known?.made.catch(() => null);
    const made = stampOf().then(async (stamp) => {
      const before = await last;
      return before?.stamp === stamp ? before : { stamp, page: await pageOf(await make()) };
    });
    kept.delete(key);
    kept.set(key, { lookedAt: clock.monotonic(), made });
    const [oldest] = kept.keys();
    if (kept.size > MAX_CACHED_PAGES && oldest !== undefined) kept.delete(oldest);
    return (await made).page;
  };
}

async function pageOf(text: string): Promise<Page> {
  const etag = `W/"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;
  return { text, etag, packed: new Uint8Array(await pack(text)) };
}

/** Changes when one of the files is replaced. */
export async function stampOf(...paths: readonly string[]): Promise<string> {
  const looks = await Promise.all(paths.map((path) => stat(path).catch(() => null)));
  return looks.map((look) => (look ? `${look.ino}.${look.mtimeMs}.${look.size}` : '-')).join(' ');
}

/** Sends the page, or 304 if the client's copy is current. */
export function sendPage(c: Context, { text, packed, etag }: Page, type: string): Response {
  c.header('ETag', etag);
  c.header('Cache-Control', 'private, no-cache');
  c.header('Vary', 'Accept-Encoding, Cookie');
  if (c.req.header('if-none-match')?.includes(etag)) return c.body(null, 304);
  c.header('Content-Type', `${type}; charset=utf-8`);
  if (!/\bgzip\b/.test(c.req.header('accept-encoding') ?? '')) return c.body(text);
  c.header('Content-Encoding', 'gzip');
  return c.body(packed);
}
