import type { Clock } from '../../../base/clock.ts';
import { imageOf } from './images.ts';
import type { ResolveTag } from './registry-api.ts';
import { type FindLogins, loginFor } from './registry-logins.ts';

/** Tracks the digests of the tags used by stacks with `images: Follow`. */
export interface FollowedImages {
  /**
   * Waits for a registry only if an image was never resolved and has no digest in `noted`.
   * @param key identifies the caller. `changed` returns it when one of these tags moves.
   */
  follow(key: string, images: readonly string[], context: FollowContext): Promise<Followed>;
  /** Starts due lookups in the background. Returns the keys whose results changed since their last `follow`. */
  changed(): readonly string[];
  forget(key: string): void;
  close(): Promise<void>;
}

interface FollowContext {
  /** Image → digest, from the record. */
  readonly noted: Readonly<Record<string, string>>;
  /** Whether a registry may use an untrusted certificate or plain HTTP. */
  readonly isInsecure: (host: string) => boolean;
  /** When an operator last requested a retry, in ms since the epoch. Undefined if never. */
  readonly retriedAt?: number | undefined;
  readonly signal: AbortSignal;
}

interface Followed {
  /** Image → digest, for those that are known. */
  readonly digests: Readonly<Record<string, string>>;
  /** User-facing messages about failed lookups. */
  readonly notices: readonly string[];
}

/** Poll interval. About as long as a CI pipeline takes, and far below registry rate limits. */
const POLL_INTERVAL_MS = 5 * 60_000;
/** Maximum backoff for failing lookups. */
const MAX_BACKOFF_MS = 60 * 60_000;

interface Tag {
  readonly isInsecure: boolean;
  digest: string | null;
  /** The error of the last lookup. */
  problem: string | null;
  failures: number;
  /** Monotonic time of the next lookup. Infinite during a lookup. */
  dueAt: number;
}

interface LastFollowResult {
  readonly images: readonly string[];
  readonly state: string;
  readonly retriedAt: number;
}

interface Registry {
  /** Resolves after the last queued request. Requests run one at a time. */
  line: Promise<void>;
  /** Monotonic time until which the registry asked for no requests (Retry-After). */
  quietUntil: number;
}

interface FollowOptions {
  readonly clock: Clock;
  /** Returns 0–1. Adds jitter, so that controllers do not poll at the same time. */
  readonly random: () => number;
  /** Changes on `docker login` or `docker logout`, after which all tags are resolved again. */
  readonly stampOfLogins?: () => string;
}

export function createFollowedImages(
  ask: ResolveTag,
  findLogins: FindLogins,
  { clock, random, stampOfLogins = () => '' }: FollowOptions,
): FollowedImages {
  const tags = new Map<string, Tag>();
  const registries = new Map<string, Registry>();
  /** Caller's key → the result that it last received. */
  const told = new Map<string, LastFollowResult>();
  let logins = stampOfLogins();
  const stop = new AbortController();

  function lookUp(image: string, tag: Tag): Promise<void> {
    const { host } = imageOf(image);
    const registry = registries.get(host) ?? { line: Promise.resolve(), quietUntil: 0 };
    registries.set(host, registry);
    tag.dueAt = Number.POSITIVE_INFINITY;
    registry.line = registry.line.then(async () => {
      if (stop.signal.aborted) return;
      if (registry.quietUntil > clock.monotonic()) {
        tag.dueAt = registry.quietUntil;
        return;
      }
      const answer = await findLogins([image], stop.signal)
        .then((logins) => ask({ ...tag, image, login: loginFor(image, logins), now: clock.now() }, stop.signal))
        .catch((error: Error) => ({ ok: false, why: error.message, waitMs: 0 }) as const);
      tag.failures = answer.ok ? 0 : tag.failures + 1;
      const pauseMs =
        Math.min(POLL_INTERVAL_MS * 2 ** Math.max(0, tag.failures - 1), MAX_BACKOFF_MS) * (0.9 + random() / 5);
      tag.dueAt = clock.monotonic() + pauseMs;
      tag.problem = answer.ok ? null : answer.why;
      if (answer.ok) tag.digest = answer.digest;
      else registry.quietUntil = clock.monotonic() + answer.waitMs;
    });
    return registry.line;
  }

  /** A registry's Retry-After still applies. */
  function makeDue(images: Iterable<string>): void {
    for (const image of images) {
      const tag = tags.get(image);
      if (tag && tag.dueAt !== Number.POSITIVE_INFINITY) tag.dueAt = clock.monotonic();
    }
  }

  const stateOf = (images: readonly string[]): string =>
    JSON.stringify(images.map((image) => [tags.get(image)?.digest, tags.get(image)?.problem]));

  return {
    async follow(key, images, { noted, isInsecure, retriedAt = 0, signal }) {
      if (retriedAt > (told.get(key)?.retriedAt ?? retriedAt)) makeDue(images);
      const first = images.flatMap((image) => {
        if (tags.has(image)) return [];
        const digest = noted[image] ?? null;
        const tag = { digest, problem: null, failures: 0, dueAt: 0, isInsecure: isInsecure(imageOf(image).host) };
        tags.set(image, tag);
        return digest === null ? lookUp(image, tag) : [];
      });
      const given = new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
      if (first.length > 0) await Promise.race([Promise.all(first), given]);
      told.set(key, { images, state: stateOf(images), retriedAt });
      const known = images.flatMap((image) => {
        const digest = tags.get(image)?.digest;
        return digest ? [[image, digest]] : [];
      });
      const problems = new Set(images.flatMap((image) => tags.get(image)?.problem ?? []));
      const notices = [...problems].map((why) => `skep cannot follow its images: ${why}`);
      return { digests: Object.fromEntries(known), notices };
    },
    changed() {
      const now = stampOfLogins();
      if (now !== logins) makeDue(tags.keys());
      logins = now;
      const wanted = new Set([...told.values()].flatMap(({ images }) => images));
      for (const [image, tag] of tags) {
        if (!wanted.has(image)) tags.delete(image);
        else if (tag.dueAt <= clock.monotonic()) void lookUp(image, tag);
      }
      return [...told].flatMap(([key, { images, state }]) => (stateOf(images) === state ? [] : [key]));
    },
    forget: (key) => void told.delete(key),
    async close() {
      stop.abort();
      await Promise.all([...registries.values()].map(({ line }) => line));
    },
  };
}
