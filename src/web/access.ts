import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { describeError, type EventSink } from '../base/events.ts';
import { fail, ok, type Result } from '../base/result.ts';
import { decodeText } from '../base/text-file.ts';

/** A user who may view the pages. */
export interface WebUser {
  /** The name recorded on this user's requests. Null if unknown, which makes the user read-only. */
  readonly name: string | null;
  readonly mayAct: boolean;
  /** False if access was granted by the client's address alone. */
  readonly byToken: boolean;
  /** The CSRF token embedded in every form. Other sites cannot read it, so they cannot forge a submission. */
  readonly formKey: string;
}

/** What a request reveals about its origin. */
export interface RequestOrigin {
  /** The peer's address. */
  readonly remote: string | undefined;
  /** E.g. `1.1`. */
  readonly httpVersion: string | undefined;
  header(name: string): string | undefined;
  /** All tokens in the request. Some may be meant for the proxy or another app behind it. */
  readonly tokens: readonly string[];
}

/** A line of the token file, e.g. `act ada TOKEN`. */
export interface Grant {
  readonly permission: string;
  /** `*` means that a proxy with this token names the user in a header. */
  readonly name: string;
  readonly token: string;
}

/**
 * A name may have several words, but only the first may be as long as a token. Otherwise a token could end up in the
 * history.
 */
const LINE = /^(act|view)\s+(\S+(?:\s+\S{1,15})*)\s+(\S{16,})$/;
const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/;
const OWN_HOST = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/i;
const FORWARDED = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto', 'x-real-ip'];

/**
 * Returns the first token in `file` with the `act` permission. Creates the file, readable only by its owner, if it is
 * missing.
 */
export async function firstToken(file: string, user: string): Promise<string | null> {
  const token = randomBytes(24).toString('base64url');
  const write = () => writeFile(file, `act ${user.replaceAll(/\s/g, '-')} ${token}\n`, { flag: 'wx', mode: 0o600 });
  try {
    await write();
    return token;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const text = decodeText(await readFile(file));
  if (text !== '')
    return parseGrants(text).grants.find(({ permission, name }) => permission === 'act' && name !== '*')?.token ?? null;
  // A full disk left the file empty.
  await rm(file);
  await write();
  return token;
}

/** Rereads the token file on every call, so new lines apply immediately. Reports invalid lines once. */
export function createGrants(file: string, sink: EventSink): () => Promise<readonly Grant[]> {
  let lastReported = '';
  return async () => {
    const { grants, errors } = await readFile(file).then(
      (bytes) => parseGrants(decodeText(bytes)),
      (error) => ({ grants: [], errors: [describeError(error)] }),
    );
    const message = errors.join('; ');
    if (message !== lastReported && message !== '') sink.emit('SKP505', { what: `${file}: ${message}` });
    lastReported = message;
    return grants;
  };
}

/** Authenticates a request. Returns null if access is denied. */
export function authenticateRequest(grants: readonly Grant[], origin: RequestOrigin): WebUser | null {
  const { header, tokens } = origin;
  const users = tokens.flatMap((token) => {
    const grant = grants.find((candidate) => constantTimeEquals(candidate.token, token));
    return grant ? [userOfGrant(grant, header('x-forwarded-user'))] : [];
  });
  const user = users.find(({ mayAct }) => mayAct) ?? users[0];
  if (user) return user;
  return isLocalRequest(origin) ? { name: null, mayAct: false, byToken: false, formKey: '' } : null;
}

/** Whether a client on this host has asked for a loopback address, and nothing reveals a proxy. */
export function isLocalRequest({ remote, httpVersion, header }: Omit<RequestOrigin, 'tokens'>): boolean {
  // nginx adds no forwarding header by default, but before 1.29.7 it used HTTP/1.0 upstream, which no browser does.
  const isForwarded = httpVersion === '1.0' || FORWARDED.some((name) => header(name));
  // Checking Host prevents DNS rebinding: a rebound page sends the attacker's hostname.
  return LOOPBACK.test(remote ?? '') && OWN_HOST.test(header('host') ?? '') && !isForwarded;
}

function userOfGrant(grant: Grant, forwardedUser: string | undefined): WebUser {
  const name = grant.name === '*' ? (forwardedUser?.slice(0, 100) ?? null) : grant.name;
  const formKey = createHmac('sha256', grant.token).update(`form of ${name}`).digest('base64url');
  return { name, mayAct: grant.permission === 'act' && name !== null, byToken: true, formKey };
}

/** Errors never quote the line, which contains a secret. */
function parseGrants(text: string): { readonly grants: readonly Grant[]; readonly errors: readonly string[] } {
  const grants: Grant[] = [];
  const errors: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [, permission, name, token] = LINE.exec(line.trim()) ?? [];
    if (permission && name && token) grants.push({ permission, name: name.replace(/\s+/g, ' '), token });
    else
      errors.push(`line ${index + 1} is invalid: expected act or view, a name, and a token of at least 16 characters`);
  }
  return { grants, errors };
}

/** Returns the name of the user who submitted a form, or why the form is refused. */
export function authorizeForm({ name, mayAct, formKey }: WebUser, key: unknown): Result<string, string> {
  if (!mayAct || name === null) return fail('you have read-only access');
  const isOwnForm = typeof key === 'string' && constantTimeEquals(key, formKey);
  return isOwnForm ? ok(name) : fail('this form was created for another user or by another site');
}

function constantTimeEquals(a: string, b: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
