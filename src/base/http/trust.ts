import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as tls from 'node:tls';

/**
 * The locations of system CA bundles, from Go's `crypto/x509`, so that skep finds the same one as Docker. By default
 * Node trusts only its bundled CAs, which exclude corporate ones.
 */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** Available from Node 22. Includes the CAs added through Node's options. */
const { getCACertificates } = tls as { readonly getCACertificates?: (kind: 'default') => readonly string[] };

type Env = Readonly<Record<string, string | undefined>>;

/** The system's CA bundle, or null if there is none. */
const trustedBundle = (env: Env): string | null =>
  env.SSL_CERT_FILE || (BUNDLES.find((path) => mtimeOf(path) !== null) ?? null);

/** Cached contexts, by certificate directory or further bundle. */
const contextCache = new Map<string | null, { readonly stamps: string; readonly context: tls.SecureContext }>();

/**
 * A TLS context that trusts Node's CAs, the system's and NODE_EXTRA_CA_CERTS. Reloaded when a file changes. Throws if a
 * file is unreadable.
 * @param directory a directory of additional certificates in Docker's layout, or null: `*.crt` is a CA, and `*.cert` with
 *   its `*.key` is a client certificate
 * @param bundle a file with further CAs
 */
export function trustedTlsContext(env: Env, directory: string | null = null, bundle?: string): tls.SecureContext {
  const names = directory !== null && existsSync(directory) ? readdirSync(directory).sort() : [];
  const [authorities, certificates] = ['.crt', '.cert'].map((extension) =>
    names.filter((name) => name.endsWith(extension)).map((name) => join(`${directory}`, name)),
  ) as [string[], string[]];
  const keys = certificates.map((path) => path.replace(/cert$/, 'key'));
  const files = [
    ...[trustedBundle(env), env.NODE_EXTRA_CA_CERTS, bundle].flatMap((path) => path || []),
    ...authorities,
  ];
  const stamps = JSON.stringify([...files, ...certificates, ...keys].map((path) => [path, mtimeOf(path)]));
  const cacheKey = bundle || directory;
  const last = contextCache.get(cacheKey);
  if (last?.stamps === stamps) return last.context;
  const defaultCas = getCACertificates?.('default') ?? tls.rootCertificates;
  const [ca, cert, key] = [files, certificates, keys].map((paths) => paths.map((path) => readFileSync(path, 'utf8')));
  const context = tls.createSecureContext({ ca: [...defaultCas, ...(ca ?? [])], cert, key });
  contextCache.set(cacheKey, { stamps, context });
  return context;
}

const mtimeOf = (path: string): number | null => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? null;

/**
 * Adds proxy and CA settings to a child process's environment, because Node ignores proxy variables and system CAs by
 * default. The operator's own settings take precedence.
 */
export const withOutboundSettings = (env: Env): Env => {
  const bundle = trustedBundle(env);
  return { NODE_USE_ENV_PROXY: '1', ...(bundle !== null && { NODE_EXTRA_CA_CERTS: bundle }), ...env };
};
