import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { fail, ok, type Result } from '../../base/result.ts';

/** Keys and certificates. One file that Caddy cannot load would stop the proxy for every host, so each is checked first. */

export interface Certificate {
  /** The chain and its key. */
  readonly pem: string;
  readonly fingerprint: string;
  /** In ms since the epoch. */
  readonly validFrom: number;
  readonly validTo: number;
}

const CURVES = ['prime256v1', 'secp384r1', 'secp521r1'];
const MIN_RSA_BITS = 2_048;
/** Far below Docker's limit for a secret. */
const MAX_CHAIN_LENGTH = 10;

const isSupported = ({ asymmetricKeyType: type, asymmetricKeyDetails: details = {} }: KeyObject): boolean =>
  type === 'rsa' ? (details.modulusLength ?? 0) >= MIN_RSA_BITS : CURVES.includes(details.namedCurve ?? '');

/** A failure completes "the file …", and never quotes it. */
export function parseCertificate(text: string, host: string, now: number): Result<Certificate, string> {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const chain = attempt(() => blocks.map((block) => new X509Certificate(block))) ?? [];
  const [leaf] = chain;
  if (!leaf || chain.length > MAX_CHAIN_LENGTH) return fail('has no valid certificate chain in PEM format');
  const key = attempt(() => createPrivateKey({ key: text, passphrase: '' }));
  if (!key) return fail('has no unencrypted private key: append the key to the certificate chain');
  if (!isSupported(key)) return fail(`has an unsupported key: use ECDSA, or RSA with at least ${MIN_RSA_BITS} bits`);
  if (!leaf.checkPrivateKey(key)) return fail('has a key that does not belong to its first certificate');
  if (!leaf.checkHost(host, { subject: 'never' })) return fail(`has a certificate that is not for ${host}`);
  const validFrom = Date.parse(leaf.validFrom);
  const validTo = Date.parse(leaf.validTo);
  if (validTo <= now) return fail(`has a certificate that expired on ${new Date(validTo).toISOString().slice(0, 10)}`);
  const certificates = chain.map(String).join('');
  const fingerprint = createHash('sha256').update(certificates).digest('hex').slice(0, 12);
  return ok({ pem: certificates + key.export({ type: 'pkcs8', format: 'pem' }), fingerprint, validFrom, validTo });
}

function attempt<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch {
    return null;
  }
}

export const generateKey = (): string =>
  String(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }));

/** A DER value of less than 64 KiB. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}

/** A self-signed certificate that never expires, and its key (RFC 5280, section 4.1). Node.js cannot create one. */
export function generatePlaceholder(host: string): string {
  const key = generateKey();
  const sequence = (...parts: readonly Buffer[]) => der(0x30, ...parts);
  const oid = (hex: string) => der(0x06, Buffer.from(hex, 'hex'));
  const ecdsaWithSha256 = oid('2a8648ce3d040302');
  const commonName = oid('550403');
  const subjectAltName = oid('551d11');
  const name = sequence(der(0x31, sequence(commonName, der(0x0c, Buffer.from(host)))));
  const signed = sequence(
    der(0xa0, der(0x02, Buffer.of(2))), // version 3
    der(0x02, Buffer.of(1), randomBytes(15)), // a positive serial number
    sequence(ecdsaWithSha256),
    name,
    sequence(der(0x17, Buffer.from('200101000000Z')), der(0x18, Buffer.from('99991231235959Z'))),
    name,
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(sequence(subjectAltName, der(0x04, sequence(der(0x82, Buffer.from(host))))))),
  );
  const signature = der(0x03, Buffer.of(0), sign('sha256', signed, key));
  return new X509Certificate(sequence(signed, sequence(ecdsaWithSha256), signature)).toString() + key;
}

/** The JWK thumbprint (RFC 7638) of a key from `generateKey`. */
export function thumbprintOf(key: string): string {
  const { crv, kty, x, y } = createPublicKey(key).export({ format: 'jwk' });
  return createHash('sha256').update(JSON.stringify({ crv, kty, x, y })).digest('base64url');
}
