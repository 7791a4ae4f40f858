import { sha256 } from '../../model/hash.ts';
import type { AwsCaller } from './service.ts';

const SCOPE = /Credential=([^/,]+)\/\d+\/([^/,]+)\/([^/,]+)\/aws4_request/;

/**
 * Parses the caller and the service from the Authorization header. Signatures are not verified, so anyone who can reach
 * the server can use it. Returns null for an unsigned request.
 */
export function readScope(authorization: string): { readonly caller: AwsCaller; readonly service: string } | null {
  const [, key, region, service] = SCOPE.exec(authorization) ?? [];
  if (key === undefined || region === undefined || service === undefined) return null;
  return { caller: { account: accountOf(key), region }, service };
}

/**
 * The access keys of instances (src/local-aws/services/ec2/metadata.ts) and of custom resource providers embed the
 * account ID.
 */
const ACCOUNT_KEY_PATTERN = /^ASIA(\d{12})SKEP$/;
export const keyOf = (account: string): string => `ASIA${account}SKEP`;

/** The account of an access key. A key that embeds no account ID gets its own account. */
export const accountOf = (key: string): string =>
  ACCOUNT_KEY_PATTERN.exec(key)?.[1] ?? String(Number.parseInt(sha256(key).slice(0, 12), 16) % 1e12).padStart(12, '0');
