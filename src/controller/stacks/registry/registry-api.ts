import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { followRequest, retryAfterMs } from '../../../base/http/request.ts';
import { imageOf } from './images.ts';
import type { Login } from './registry-logins.ts';
import { authorize } from './registry-token.ts';

/** Resolves a tag to a digest through the registry API. Uses HEAD, which registries do not count as a pull. */

export type TagLookupResult =
  | { readonly ok: true; readonly digest: string }
  /** `waitMs` is the delay that the registry requested (Retry-After). */
  | { readonly ok: false; readonly why: string; readonly waitMs: number };

interface TagLookupRequest {
  /** As written in the Compose file, without a digest. */
  readonly image: string;
  /** Null for anonymous access. */
  readonly login: Login | null;
  /** Allows an untrusted certificate or plain HTTP, as the engines' `insecure-registries` does. */
  readonly isInsecure: boolean;
  /** The directory of per-registry certificates. Defaults to Docker's. */
  readonly certificates?: string;
  /** Ms since the epoch. */
  readonly now: number;
}

/** Replaced by tests. */
export type ResolveTag = (question: TagLookupRequest, signal: AbortSignal) => Promise<TagLookupResult>;

/** Docker's certificate directory (docs.docker.com/engine/security/certificates). */
const CERTIFICATES = '/etc/docker/certs.d';
const REGISTRY_TIMEOUT_MS = 15_000;
const MANIFESTS = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');
/** Registries reject larger manifests: distribution/distribution, `maxManifestBodySize`. */
const MAX_MANIFEST_BYTES = 4 * 1024 * 1024;
/** Status codes that mean the same for HEAD and GET. */
const DEFINITIVE_STATUSES = [401, 403, 404, 429];

export const resolveTag: ResolveTag = async (
  { image, login, isInsecure, certificates: folders = CERTIFICATES, now },
  signal,
) => {
  const { host, repository, tag } = imageOf(image);
  const limit = AbortSignal.any([signal, AbortSignal.timeout(REGISTRY_TIMEOUT_MS)]);
  const refused = (why: string, waitMs = 0): TagLookupResult => ({ ok: false, why: `${host} ${why}`, waitMs });
  const secure = { isInsecure, certificates: join(folders, host) };
  let scheme = 'https';
  let authorization: string | null = null;

  async function ask(method: 'HEAD' | 'GET'): Promise<IncomingMessage> {
    const url = new URL(`${scheme}://${host}/v2/${repository}/manifests/${tag}`);
    const headers = { accept: MANIFESTS, ...(authorization && { authorization }) };
    const answer = await followRequest(url, { method, headers, signal: limit, ...secure });
    return method === 'HEAD' ? answer.resume() : answer;
  }

  try {
    let answer = await ask('HEAD').catch((error) => {
      if (!isInsecure || limit.aborted) throw error;
      scheme = 'http';
      return ask('HEAD');
    });
    if (answer.statusCode === 401) {
      const isPlain = scheme === 'http';
      const asked = { repository, login, isPlain, secure, now, signal: limit };
      const authorized = await authorize(answer.headers['www-authenticate'] ?? '', asked);
      if (!authorized.ok) return refused(authorized.why, authorized.waitMs);
      ({ authorization } = authorized);
      if (authorization !== null) answer = await ask('HEAD');
    }
    let digest = digestIn(answer);
    const { statusCode: status = 0 } = answer;
    // Some registries do not support HEAD or omit the digest header, and Docker still pulls from them.
    if (digest === null && status < 500 && !DEFINITIVE_STATUSES.includes(status)) {
      answer = await ask('GET');
      digest = digestIn(answer) ?? (await digestOf(answer));
      answer.resume();
    }
    return digest === null ? refusal(answer) : { ok: true, digest };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return refused(limit.aborted ? 'does not respond' : `cannot be reached (${code ?? 'invalid response'})`);
  }

  function refusal({ statusCode, headers }: IncomingMessage): TagLookupResult {
    if (statusCode === 429) return refused('is rate limiting skep: too many requests', retryAfterMs(headers, now));
    if (statusCode === 401 || statusCode === 403)
      return refused(
        login
          ? 'rejected the credentials: run docker login on the controller host'
          : 'requires authentication: run docker login on the controller host',
      );
    if (statusCode === 404) return refused(`has no ${repository}:${tag}, or denies access to it`);
    return refused(`returned HTTP ${statusCode}`, retryAfterMs(headers, now));
  }
};

/** The digest from the response header, or null if there is none. */
function digestIn({ statusCode, headers }: IncomingMessage): string | null {
  const digest = headers['docker-content-digest'];
  return statusCode === 200 && typeof digest === 'string' && /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : null;
}

/** Computes the digest from the manifest's bytes. Null if the response is not a manifest. */
async function digestOf(answer: IncomingMessage): Promise<string | null> {
  if (answer.statusCode !== 200) return null;
  const hash = createHash('sha256');
  let size = 0;
  for await (const bytes of answer as AsyncIterable<Buffer>) {
    size += bytes.length;
    if (size > MAX_MANIFEST_BYTES) return null;
    hash.update(bytes);
  }
  return size === 0 ? null : `sha256:${hash.digest('hex')}`;
}
