import type { Clock } from '../../../base/clock.ts';
import { parseImageName } from '../../../model/image-reference.ts';
import type { ResolveTag } from './registry-api.ts';
import { type FindLogins, loginFor } from './registry-logins.ts';

/** Tracks the digests of the tags used by stacks with `images: Follow`. */
export interface FollowedImages {
  /**
   * Waits for a registry only if an image was never resolved and has no digest in `recordedDigests`.
   * @param key identifies the caller. `changed` returns it when one of these tags moves.
   */
  follow(key: string, images: readonly string[], context: FollowContext): Promise<FollowResult>;
  /** Starts due lookups in the background. Returns the keys whose results changed since their last `follow`. */
  changed(): readonly string[];
  forget(key: string): void;
  close(): Promise<void>;
}

interface FollowContext {
  /** Image → digest, from the record. */
  readonly recordedDigests: Readonly<Record<string, string>>;
  /** Whether a registry may use an untrusted certificate or plain HTTP. */
  readonly isInsecure: (host: string) => boolean;
  /** When an operator last requested a retry, in ms since the epoch. Undefined if never. */
  readonly retriedAt?: number | undefined;
  readonly signal: AbortSignal;
}

interface FollowResult {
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
  queue: Promise<void>;
  /** Monotonic time until which the registry asked for no requests (Retry-After). */
  blockedUntil: number;
}

interface FollowOptions {
  readonly clock: Clock;
  /** Returns 0–1. Adds jitter, so that controllers do not poll at the same time. */
  readonly random: () => number;
  /** Changes on `docker login` or `docker logout`, after which all tags are resolved again. */
  readonly stampOfLogins?: () => string;
}

export function createFollowedImages(
  resolveDigest: ResolveTag,
  findLogins: FindLogins,
  { clock, random, stampOfLogins = () => '' }: FollowOptions,
): FollowedImages {
  const tags = new Map<string, Tag>();
  const registries = new Map<string, Registry>();
  /** Caller's key → the result that it last received. */
  const lastResults = new Map<string, LastFollowResult>();
  let lastFingerprint = stampOfLogins();
  const abortController = new AbortController();

  function lookUp(image: string, tag: Tag): Promise<void> {
    const { host } = parseImageName(image);
    const registry = registries.get(host) ?? { queue: Promise.resolve(), blockedUntil: 0 };
    registries.set(host, registry);
    tag.dueAt = Number.POSITIVE_INFINITY;
    registry.queue = registry.queue.then(async () => {
      if (abortController.signal.aborted) return;
      if (registry.blockedUntil > clock.monotonic()) {
        tag.dueAt = registry.blockedUntil;
        return;
      }
      const result = await findLogins([image], abortController.signal)
        .then((logins) =>
          resolveDigest({ ...tag, image, login: loginFor(image, logins), now: clock.now() }, abortController.signal),
        )
        .catch((error: Error) => ({ ok: false, why: error.message, waitMs: 0 }) as const);
      tag.failures = result.ok ? 0 : tag.failures + 1;
      const delayMs =
        Math.min(POLL_INTERVAL_MS * 2 ** Math.max(0, tag.failures - 1), MAX_BACKOFF_MS) * (0.9 + random() / 5);
      tag.dueAt = clock.monotonic() + delayMs;
      tag.problem = result.ok ? null : result.why;
      if (result.ok) tag.digest = result.digest;
      else registry.blockedUntil = clock.monotonic() + result.waitMs;
    });
    return registry.queue;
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
    async follow(key, images, { recordedDigests, isInsecure, retriedAt = 0, signal }) {
      if (retriedAt > (lastResults.get(key)?.retriedAt ?? retriedAt)) makeDue(images);
      const initialLookups = images.flatMap((image) => {
        if (tags.has(image)) return [];
        const digest = recordedDigests[image] ?? null;
        const tag = {
          digest,
          problem: null,
          failures: 0,
          dueAt: 0,
          isInsecure: isInsecure(parseImageName(image).host),
        };
        tags.set(image, tag);
        return digest === null ? lookUp(image, tag) : [];
      });
      const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
      if (initialLookups.length > 0) await Promise.race([Promise.all(initialLookups), aborted]);
      lastResults.set(key, { images, state: stateOf(images), retriedAt });
      const digestEntries = images.flatMap((image) => {
        const digest = tags.get(image)?.digest;
        return digest ? [[image, digest]] : [];
      });
      const problems = new Set(images.flatMap((image) => tags.get(image)?.problem ?? []));
      const notices = [...problems].map((problem) => `skep cannot follow its images: ${problem}`);
      return { digests: Object.fromEntries(digestEntries), notices };
    },
    changed() {
      const fingerprint = stampOfLogins();
      if (fingerprint !== lastFingerprint) makeDue(tags.keys());
      lastFingerprint = fingerprint;
      const followedImages = new Set([...lastResults.values()].flatMap(({ images }) => images));
      for (const [image, tag] of tags) {
        if (!followedImages.has(image)) tags.delete(image);
        else if (tag.dueAt <= clock.monotonic()) void lookUp(image, tag);
      }
      return [...lastResults].flatMap(([key, { images, state }]) => (stateOf(images) === state ? [] : [key]));
    },
    forget: (key) => void lastResults.delete(key),
    async close() {
      abortController.abort();
      await Promise.all([...registries.values()].map(({ queue }) => queue));
    },
  };
}
