/**
 * Heuristics for whether a value of a running service may be a secret, which must stay out of git. No test is certain,
 * so a value stays in the compose file only if both its name and its content look harmless. Pure.
 */

/** Keywords in the names of secrets. Some also occur in harmless names. */
const SECRET_KEYWORDS =
  'pass|pwd|pw(?![a-z])|secret|token|key|auth|cred|login|user|salt|hash|cert(?!resolver)|private|sign|session|cookie|dsn|licen[cs]e|seed|hook|jwt|sas(?![a-z])|otp|(?<![a-z])pins?(?![a-z])|phrase|bearer|access';
const SECRET_NAME = new RegExp(SECRET_KEYWORDS, 'i');
/** Matches `--password x` and `token=x` inside a string, unless the value is a variable or a path. */
const INLINE_SECRET = new RegExp(`(${SECRET_KEYWORDS})[\\w-]*["']?\\s*[=:\\s]\\s*["']?[^\\s$/"']`, 'i');

/** Words that mark a secret in any segment of a dotted name, or in the next argument of a command. */
const SECRET_WORD = /^(pass(word|wd)?|secret|token|credential)s?$/i;
/**
 * Matches credentials before a host, with or without a scheme (`root:word@tcp(db)`, `scott/tiger@db`), or on their own
 * (`ada:word:1001`). A port, a numeric tag or a path after the colon does not match.
 */
const LOGIN = /:\/\/\S*@|[:/][^\s:@]+@|^[\w.-]+:[^\s\d/:]\S*$/;

/** Name suffixes of ordinary configuration settings. */
const HARMLESS_NAME =
  /(^|[^a-z])(host|hostname|hosts|ports?|addr|address|domains?|url|uri|servers?|endpoint|dir|directory|path|file|home|folder|level|mode|env|environment|tz|timezone|lang|language|locale|lc|enabled?|disabled?|debug|verbose|version|timeout|interval|delay|size|limit|max|min|count|workers|threads|replicas|name|db|database|type|driver|engine|format|region|zone|bucket|queue|prefix|suffix|uid|gid|puid|pgid|umask|protocol|scheme|network|interface|logs?|theme|title|role|cluster|node|memory|heap|opts|ips?|ttl|provider|e?mail|from|action|filter)$/i;

/** Common configuration values. */
const HARMLESS_VALUE =
  /^(true|false|yes|no|on|off|none|null|auto|default|trace|debug|info|notice|warn|warning|error|fatal|prod|production|staging|dev|development|test|local|localhost|utc|https?|tcp|udp|json|text|[-+]?\d{1,5}(\.\d{1,4})?([kmgt]i?b?|b|ms|s|m|h|d|%)?|[a-z]{2}_[A-Z]{2}(\.UTF-?8)?|(Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc)\/[\w+/-]+)$/i;

/** Values that are never secret, whatever their name. Braces are Docker templates. */
const NEVER_SECRET = /^(true|false|yes|no|on|off|none|\d|\/run\/secrets\/[\w.-]+|(\{\{\.[\w.]+\}\}|[-.])+)?$/i;
const PATH = /^(\/[a-z][\w.-]{0,30})+\/?$/i;
const HOST = /^([a-z\d-]+\.)+[a-z]{2,}$/i;

/** Labels for auth middleware, custom headers and plugin options, which can hold anything. */
const FREEFORM_LABEL = /(basic|digest|forward)auth\.|headers\.custom|plugin\./i;

/** @param knownNames the names of the swarm's resources, which the compose files contain anyway */
export const isSecretVariable = (name: string, value: string, knownNames: ReadonlySet<string>): boolean =>
  isSecret(name, value, knownNames) ||
  !(
    NEVER_SECRET.test(value) ||
    HARMLESS_VALUE.test(value) ||
    hasOnlyKnownWords(value, knownNames) ||
    HARMLESS_NAME.test(name) ||
    isPlainPath(value)
  );

/**
 * Labels and driver options have descriptive names, since proxies and other tools read them. No shell expands them, so
 * `$` is literal.
 */
export const isSecretLabel = (name: string, value: string, knownNames: ReadonlySet<string>): boolean =>
  (FREEFORM_LABEL.test(name) && !NEVER_SECRET.test(value)) ||
  INLINE_SECRET.test(value.replaceAll('$', 'S')) ||
  isSecret(significantSegment(name), value, knownNames);

/**
 * For each argument of a command, whether it may be a secret. Considers `--name=value`, the value after an option, and
 * strings that contain a secret keyword.
 */
export function secretArguments(parts: readonly string[], knownNames: ReadonlySet<string>): readonly boolean[] {
  return parts.map((part, i) => {
    const previous = parts[i - 1] ?? '';
    const prefix = optionPrefixOf(part, previous);
    if (prefix !== '') return isSecret(significantSegment(prefix.slice(0, -1)), part.slice(prefix.length), knownNames);
    if (SHORT_LOGIN.test(part)) return true;
    if (followsSecretOption(previous, part)) return isSecret(significantSegment(previous), part, knownNames);
    const isValue = previous.startsWith('-') && !previous.includes('=') && !part.startsWith('-');
    if (isValue && /^-[pauPwk]$/.test(previous)) return !(HARMLESS_VALUE.test(part) || isPlainPath(part));
    return isSecret(isValue ? significantSegment(previous) : '', part, knownNames);
  });
}

/**
 * The `--token=` of `--token=word`. Empty if the argument has no name, since the text before a `=` may then be part of
 * a password.
 */
export function optionPrefixOf(part: string, previous: string): string {
  const [prefix = '', name = ''] = /^(-{0,2}[\w.-]+)=(?!=)/.exec(part) ?? [];
  const isName =
    name.startsWith('--') || (name.split(/[^a-z\d]+/i).every(isWord) && !followsSecretOption(previous, part));
  return isName ? prefix : '';
}

/** Whether the previous argument marks this one as a secret: `--password x`, `auth x`. */
const followsSecretOption = (previous: string, part: string): boolean =>
  !part.startsWith('--') &&
  !previous.includes('=') &&
  (previous.startsWith('-')
    ? SECRET_NAME.test(significantSegment(previous))
    : SECRET_WORD.test(previous) || /^auth$/i.test(previous));

/** `mysql -psecret`, `redis-cli -asecret`. */
const SHORT_LOGIN = /^-[pau][^/$-]/;

/**
 * The segment of a dotted name to evaluate: a secret keyword if there is one, otherwise the last. Earlier segments are
 * often user-chosen, such as a router named `auth`.
 */
function significantSegment(name: string): string {
  const segments = name.replace(/^-+/, '').split('.');
  return segments.find((segment) => SECRET_WORD.test(segment)) ?? segments.at(-1) ?? '';
}

function isSecret(name: string, value: string, knownNames: ReadonlySet<string>): boolean {
  if (NEVER_SECRET.test(value)) return false;
  // A location is not a secret: `TLS_KEY_FILE: /certs/key.pem`, `AUTH_HOST: login.example.com`.
  if (/(file|path|dir|cert|key)$/i.test(name) && isPlainPath(value)) return false;
  if (/(host|domain)$/i.test(name) && HOST.test(value) && looksPlain(value)) return false;
  return SECRET_NAME.test(name) || !(hasOnlyKnownWords(value, knownNames) || looksPlain(value));
}

const isPlainPath = (value: string): boolean => PATH.test(value) && looksPlain(value);

const hasOnlyKnownWords = (value: string, knownNames: ReadonlySet<string>): boolean =>
  value.split(/[\s:/,]+/).every((word) => word === '' || knownNames.has(word) || HARMLESS_VALUE.test(word));

/** True if the value has no credentials, webhook URL or password option, and consists only of ordinary words. */
export const looksPlain = (value: string): boolean =>
  !LOGIN.test(value) &&
  !/:\/\/\S*(hook|token|secret)|[?&]\w+=|(^|\s)-[pauPw]\s*["']?\w/.test(value) &&
  !INLINE_SECRET.test(value) &&
  value.split(/[^a-z\d]+/i).every(isWord);

/** `web2`, `Xmx512m`, `8080`, `customRequestHeaders`, but neither `hG7kq0` nor `8f14e45f`. */
const isWord = (word: string): boolean =>
  word.length <= 3 ||
  (word.length <= 24 &&
    /^(\d{1,12}|\d{1,5}[a-z]{1,3}|[A-Za-z]{1,4}\d{1,5}[a-z]?|([A-Z]?[a-z]+|[A-Z]+)([A-Z][a-z]+)*\d{0,3})$/.test(word));
