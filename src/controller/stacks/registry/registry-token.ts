import { text } from 'node:stream/consumers';
import { followRequest, type RequestOptions, retryAfterMs } from '../../../base/http/request.ts';
import type { RegistryLogin } from './registry-logins.ts';

/** An authentication challenge: basic credentials, or a bearer token from a token server. */
interface Challenge {
  readonly scheme: string;
  readonly values: Readonly<Record<string, string>>;
}

/**
 * `authorization` is null if there is nothing to try. A failure comes from the token server, and says nothing about the
 * credentials.
 */
export type AuthorizationResult =
  | { readonly ok: true; readonly authorization: string | null }
  | { readonly ok: false; readonly why: string; readonly waitMs: number };

interface TokenRequest {
  readonly repository: string;
  readonly login: RegistryLogin | null;
  /** Whether the registry itself uses plain HTTP. */
  readonly isPlainHttp: boolean;
  /** The same TLS options as for the registry. */
  readonly tlsOptions: Pick<RequestOptions, 'isInsecure' | 'certificates'>;
  readonly now: number;
  readonly signal: AbortSignal;
}

/** @param header `www-authenticate`, which may contain several challenges */
export async function authorize(header: string, request: TokenRequest): Promise<AuthorizationResult> {
  const { repository, login, isPlainHttp, tlsOptions, now, signal } = request;
  const challenges = challengesIn(header);
  const bearerChallenge = challenges.find(({ scheme, values }) => scheme === 'bearer' && values.realm);
  const basic = login?.auth ? `Basic ${login.auth}` : null;
  if (!bearerChallenge) return { ok: true, authorization: basic };
  const { realm = '', service = '', scope = `repository:${repository}:pull` } = bearerChallenge.values;
  if (!URL.canParse(realm)) return { ok: false, why: 'did not specify a valid token server', waitMs: 0 };
  const url = new URL(realm);
  // Send a password over plain HTTP only if the registry itself uses plain HTTP.
  if (url.protocol !== 'https:' && !isPlainHttp) return { ok: true, authorization: null };
  const options = { signal, ...tlsOptions };
  const form = { service, scope };
  if (!login?.identitytoken)
    for (const [key, value] of Object.entries(form)) if (value) url.searchParams.set(key, value);
  const response = login?.identitytoken
    ? await followRequest(url, {
        ...options,
        method: 'POST',
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body: String(
          new URLSearchParams({
            grant_type: 'refresh_token',
            refresh_token: login.identitytoken,
            client_id: 'skep',
            ...form,
          }),
        ),
      })
    : await followRequest(url, { ...options, method: 'GET', headers: basic ? { authorization: basic } : {} });
  const body = await text(response);
  const { statusCode: status = 0, headers } = response;
  if (status === 429 || status >= 500)
    return { ok: false, why: `has a token server that returned HTTP ${status}`, waitMs: retryAfterMs(headers, now) };
  if (status !== 200) return { ok: true, authorization: null };
  const { token, access_token: accessToken } = JSON.parse(body) as {
    readonly token?: string;
    readonly access_token?: string;
  };
  return { ok: true, authorization: `Bearer ${token ?? accessToken}` };
}

/** Matches a scheme, or a parameter of the preceding scheme. RFC 9110, 11.6.1. */
const CHALLENGE_PART = /([\w!#$%&'*+.^`|~-]+)(?:\s*=\s*(?:"((?:\\.|[^"\\])*)"|([^\s,"]*)))?/g;

function challengesIn(header: string): readonly Challenge[] {
  const challenges: { scheme: string; values: Record<string, string> }[] = [];
  for (const [match, name = '', quoted, plain = ''] of header.matchAll(CHALLENGE_PART)) {
    if (!match.includes('=')) challenges.push({ scheme: name.toLowerCase(), values: {} });
    else {
      const last = challenges.at(-1);
      if (last) last.values[name.toLowerCase()] = quoted?.replace(/\\(.)/g, '$1') ?? plain;
    }
  }
  return challenges;
}
