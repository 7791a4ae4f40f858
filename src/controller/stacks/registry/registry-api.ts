import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { followRequest, retryAfterMs } from '../../../base/http/request.ts';
import { timeoutSignal } from '../../../base/limit.ts';
import { parseImageName } from '../../../model/image-reference.ts';
import type { RegistryLogin } from './registry-logins.ts';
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
  readonly login: RegistryLogin | null;
  /** Allows an untrusted certificate or plain HTTP, as the engines' `insecure-registries` does. */
  readonly isInsecure: boolean;
  /** The directory of per-registry certificates. Defaults to Docker's. */
  readonly certificates?: string;
  /** Ms since the epoch. */
  readonly now: number;
}

/** Replaced by tests. */
export type ResolveTag = (request: TagLookupRequest, signal: AbortSignal) => Promise<TagLookupResult>;

/** Docker's certificate directory (docs.docker.com/engine/security/certificates). */
const CERTIFICATES_DIR = '/etc/docker/certs.d';
const REGISTRY_TIMEOUT_MS = 15_000;
const MANIFEST_MEDIA_TYPES = [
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
  { image, login, isInsecure, certificates: certificatesDir = CERTIFICATES_DIR, now },
  signal,
) => {
  const { host, repository, tag } = parseImageName(image);
  const requestSignal = timeoutSignal(signal, REGISTRY_TIMEOUT_MS);
  const failure = (reason: string, waitMs = 0): TagLookupResult => ({ ok: false, why: `${host} ${reason}`, waitMs });
  const tlsOptions = { isInsecure, certificates: join(certificatesDir, host) };
  let scheme = 'https';
  let authorization: string | null = null;

  async function requestManifest(method: 'HEAD' | 'GET'): Promise<IncomingMessage> {
    const url = new URL(`${scheme}://${host}/v2/${repository}/manifests/${tag}`);
    const headers = { accept: MANIFEST_MEDIA_TYPES, ...(authorization && { authorization }) };
    const response = await followRequest(url, { method, headers, signal: requestSignal, ...tlsOptions });
    return method === 'HEAD' ? response.resume() : response;
  }

  try {
    let response = await requestManifest('HEAD').catch((error) => {
      if (!isInsecure || requestSignal.aborted) throw error;
      scheme = 'http';
      return requestManifest('HEAD');
    });
    if (response.statusCode === 401) {
      const isPlainHttp = scheme === 'http';
      const tokenRequest = { repository, login, isPlainHttp, tlsOptions, now, signal: requestSignal };
      const authorized = await authorize(response.headers['www-authenticate'] ?? '', tokenRequest);
      if (!authorized.ok) return failure(authorized.why, authorized.waitMs);
      ({ authorization } = authorized);
      if (authorization !== null) response = await requestManifest('HEAD');
    }
    let digest = digestFromHeader(response);
    const { statusCode: status = 0 } = response;
    // Some registries do not support HEAD or omit the digest header, and Docker still pulls from them.
    if (digest === null && status < 500 && !DEFINITIVE_STATUSES.includes(status)) {
      response = await requestManifest('GET');
      digest = digestFromHeader(response) ?? (await digestFromBody(response));
      response.resume();
    }
    return digest === null ? failureFor(response) : { ok: true, digest };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return failure(requestSignal.aborted ? 'does not respond' : `cannot be reached (${code ?? 'invalid response'})`);
  }

  function failureFor({ statusCode, headers }: IncomingMessage): TagLookupResult {
    if (statusCode === 429) return failure('is rate limiting skep: too many requests', retryAfterMs(headers, now));
    if (statusCode === 401 || statusCode === 403)
      return failure(
        login
          ? 'rejected the credentials: run docker login on the controller host'
          : 'requires authentication: run docker login on the controller host',
      );
    if (statusCode === 404) return failure(`has no ${repository}:${tag}, or denies access to it`);
    return failure(`returned HTTP ${statusCode}`, retryAfterMs(headers, now));
  }
};

/** The digest from the response header, or null if there is none. */
function digestFromHeader({ statusCode, headers }: IncomingMessage): string | null {
  const digest = headers['docker-content-digest'];
  return statusCode === 200 && typeof digest === 'string' && /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : null;
}

/** Computes the digest from the manifest's bytes. Null if the response is not a manifest. */
async function digestFromBody(response: IncomingMessage): Promise<string | null> {
  if (response.statusCode !== 200) return null;
  const hash = createHash('sha256');
  let size = 0;
  for await (const bytes of response as AsyncIterable<Buffer>) {
    size += bytes.length;
    if (size > MAX_MANIFEST_BYTES) return null;
    hash.update(bytes);
  }
  return size === 0 ? null : `sha256:${hash.digest('hex')}`;
}
