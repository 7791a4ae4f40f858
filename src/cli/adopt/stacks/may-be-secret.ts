/**
 * Whether a value of a living service may be a secret, which must not get into git. Nobody can tell for sure, so a value
 * stays only when both its name and its look say that it is none. Pure.
 */

/** Words in names of what nobody else should know. Some are in harmless names, too. */
const TELLS =
  'pass|pwd|pw(?![a-z])|secret|token|key|auth|cred|login|user|salt|hash|cert(?!resolver)|private|sign|session|cookie|dsn|licen[cs]e|seed|hook|jwt|sas(?![a-z])|otp|(?<![a-z])pins?(?![a-z])|phrase|bearer|access';
const TELLING = new RegExp(TELLS, 'i');
/** `--password x` and `token=x` within a text. A variable or a path in its place is none. */
const TOLD = new RegExp(`(${TELLS})[\\w-]*["']?\\s*[=:\\s]\\s*["']?[^\\s$/"']`, 'i');

/** Words that tell wherever they stand in a long name, and as a part of a command of what follows them. */
const SECRET_WORD = /^(pass(word|wd)?|secret|token|credential)s?$/i;
/**
 * A login before a host, also without a scheme (`root:word@tcp(db)`, `scott/tiger@db`), and one by itself (`ada:word:1001`).
 * A port, a tag with a digit or a path after the colon is none.
 */
const LOGIN = /:\/\/\S*@|[:/][^\s:@]+@|^[\w.-]+:[^\s\d/:]\S*$/;

/** The last words of names whose values are about how a program runs. */
const HARMLESS_NAME =
  /(^|[^a-z])(host|hostname|hosts|ports?|addr|address|domains?|url|uri|servers?|endpoint|dir|directory|path|file|home|folder|level|mode|env|environment|tz|timezone|lang|language|locale|lc|enabled?|disabled?|debug|verbose|version|timeout|interval|delay|size|limit|max|min|count|workers|threads|replicas|name|db|database|type|driver|engine|format|region|zone|bucket|queue|prefix|suffix|uid|gid|puid|pgid|umask|protocol|scheme|network|interface|logs?|theme|title|role|cluster|node|memory|heap|opts|ips?|ttl|provider|e?mail|from|action|filter)$/i;

/** Values that say the same in every program. */
const HARMLESS_VALUE =
  /^(true|false|yes|no|on|off|none|null|auto|default|trace|debug|info|notice|warn|warning|error|fatal|prod|production|staging|dev|development|test|local|localhost|utc|https?|tcp|udp|json|text|[-+]?\d{1,5}(\.\d{1,4})?([kmgt]i?b?|b|ms|s|m|h|d|%)?|[a-z]{2}_[A-Z]{2}(\.UTF-?8)?|(Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc)\/[\w+/-]+)$/i;

/** Nobody has such a secret, whatever its name is. Docker fills in what is in braces. */
const NO_SECRET = /^(true|false|yes|no|on|off|none|\d|\/run\/secrets\/[\w.-]+|(\{\{\.[\w.]+\}\}|[-.])+)?$/i;
const PATH = /^(\/[a-z][\w.-]{0,30})+\/?$/i;
const HOST = /^([a-z\d-]+\.)+[a-z]{2,}$/i;

/** Headers, logins and options of plugins hold anything. */
const OPEN_LABEL = /(basic|digest|forward)auth\.|headers\.custom|plugin\./i;

/** @param known names of what is in the swarm: its files have them anyway */
export const isSecretVariable = (name: string, value: string, known: ReadonlySet<string>): boolean =>
  isSecret(name, value, known) ||
  !(
    NO_SECRET.test(value) ||
    HARMLESS_VALUE.test(value) ||
    isOfWords(value, known) ||
    HARMLESS_NAME.test(name) ||
    isPlainPath(value)
  );

/** Labels, and options of drivers, say what they are for: proxies and others read them. No shell fills in a `$` there. */
export const isSecretLabel = (name: string, value: string, known: ReadonlySet<string>): boolean =>
  (OPEN_LABEL.test(name) && !NO_SECRET.test(value)) ||
  TOLD.test(value.replaceAll('$', 'S')) ||
  isSecret(tellingWord(name), value, known);

/** Which parts of a command may be secrets: `--name=value`, what follows an option, and texts with words such as these. */
export function secretArguments(parts: readonly string[], known: ReadonlySet<string>): readonly boolean[] {
  return parts.map((part, i) => {
    const before = parts[i - 1] ?? '';
    const begin = beginOf(part, before);
    if (begin !== '') return isSecret(tellingWord(begin.slice(0, -1)), part.slice(begin.length), known);
    if (SHORT_LOGIN.test(part)) return true;
    if (isToldBy(before, part)) return isSecret(tellingWord(before), part, known);
    const isValue = before.startsWith('-') && !before.includes('=') && !part.startsWith('-');
    if (isValue && /^-[pauPwk]$/.test(before)) return !(HARMLESS_VALUE.test(part) || isPlainPath(part));
    return isSecret(isValue ? tellingWord(before) : '', part, known);
  });
}

/** `--token=` of `--token=word`. Empty: the part has no name, and what stands before a `=` in it may be half a password. */
export function beginOf(part: string, before: string): string {
  const [begin = '', name = ''] = /^(-{0,2}[\w.-]+)=(?!=)/.exec(part) ?? [];
  const isName = name.startsWith('--') || (name.split(/[^a-z\d]+/i).every(isWord) && !isToldBy(before, part));
  return isName ? begin : '';
}

/** Whether the part before says that this one is a secret: `--password x`, `auth x`. */
const isToldBy = (before: string, part: string): boolean =>
  !part.startsWith('--') &&
  !before.includes('=') &&
  (before.startsWith('-') ? TELLING.test(tellingWord(before)) : SECRET_WORD.test(before) || /^auth$/i.test(before));

/** `mysql -psecret`, `redis-cli -asecret`. */
const SHORT_LOGIN = /^-[pau][^/$-]/;

/** Of a name with dots. Those before the last one are often names that people chose, such as `auth` for a router. */
function tellingWord(name: string): string {
  const words = name.replace(/^-+/, '').split('.');
  return words.find((word) => SECRET_WORD.test(word)) ?? words.at(-1) ?? '';
}

function isSecret(name: string, value: string, known: ReadonlySet<string>): boolean {
  if (NO_SECRET.test(value)) return false;
  // Where something is, is no secret: `TLS_KEY_FILE: /certs/key.pem`, `AUTH_HOST: login.example.com`.
  if (/(file|path|dir|cert|key)$/i.test(name) && isPlainPath(value)) return false;
  if (/(host|domain)$/i.test(name) && HOST.test(value) && looksPlain(value)) return false;
  return TELLING.test(name) || !(isOfWords(value, known) || looksPlain(value));
}

const isPlainPath = (value: string): boolean => PATH.test(value) && looksPlain(value);

const isOfWords = (value: string, known: ReadonlySet<string>): boolean =>
  value.split(/[\s:/,]+/).every((word) => word === '' || known.has(word) || HARMLESS_VALUE.test(word));

/** No login and no hook in an address, no password behind an option, and only what a person would type as a word. */
export const looksPlain = (value: string): boolean =>
  !LOGIN.test(value) &&
  !/:\/\/\S*(hook|token|secret)|[?&]\w+=|(^|\s)-[pauPw]\s*["']?\w/.test(value) &&
  !TOLD.test(value) &&
  value.split(/[^a-z\d]+/i).every(isWord);

/** `web2`, `Xmx512m`, `8080`, `customRequestHeaders`, but neither `hG7kq0` nor `8f14e45f`. */
const isWord = (word: string): boolean =>
  word.length <= 3 ||
  (word.length <= 24 &&
    /^(\d{1,12}|\d{1,5}[a-z]{1,3}|[A-Za-z]{1,4}\d{1,5}[a-z]?|([A-Z]?[a-z]+|[A-Z]+)([A-Z][a-z]+)*\d{0,3})$/.test(word));
