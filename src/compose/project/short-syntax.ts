/** Parses the values that Compose writes as one string. Each function throws a `SyntaxError` that quotes no value. Pure. */

/** Splits a command into arguments. As in Compose, an unquoted `;`, `&`, `|`, `<` or `>` ends it. */
export function splitCommand(line: string): string[] {
  const words: string[] = [];
  let word: string | null = null;
  /** The character that closes the current quote or substitution. */
  let closer = '';
  let isEscaped = false;
  for (const char of line) {
    const isQuoted = closer === '"' || closer === "'";
    if (isEscaped || (char === '\\' && closer !== "'")) {
      if (isEscaped) word = (word ?? '') + ({ t: '\t', n: '\n' }[char] ?? char);
      isEscaped = !isEscaped;
    } else if (char === closer) {
      word = (word ?? '') + (isQuoted ? '' : char);
      closer = '';
    } else if (closer !== '') word = (word ?? '') + char;
    else if (' \t\r\n'.includes(char)) {
      if (word !== null) words.push(word);
      word = null;
    } else if (char === '"' || char === "'") closer = char;
    else if (';&|<>'.includes(char)) {
      // In `2>file`, the digit is a file descriptor.
      if (char === '>' && /^\d+$/.test(word ?? '')) word = null;
      break;
    } else {
      if (char === ')' || (char === '(' && !word?.endsWith('$')))
        throw new SyntaxError('has an unquoted parenthesis: quote it, or write the command as a list');
      closer = { '`': '`', '(': ')' }[char] ?? '';
      word = (word ?? '') + char;
    }
  }
  if (closer !== '' || isEscaped)
    throw new SyntaxError('has an unterminated quote: close it, or write the command as a list');
  return word === null ? words : [...words, word];
}

export interface Port {
  readonly target: number;
  /** A number or a range. */
  readonly published?: string | undefined;
  readonly host_ip?: string | undefined;
  readonly protocol?: string | undefined;
  readonly mode?: string | undefined;
  /** The size of a range that is too large to expand. */
  readonly count?: number | undefined;
}

export const MAX_PORT_RANGE = 100;

/** `[ADDRESS:][PUBLISHED:]TARGET[/PROTOCOL]`, where both ports may be ranges. */
export function parsePorts(text: string): Port[] {
  const [, address, published, target, protocol = 'tcp'] =
    /^(?:(?:(.*):)?([\d-]*):)?([\d-]+)(?:\/(tcp|udp|sctp))?$/i.exec(text) ?? [];
  if (target === undefined) throw new SyntaxError('must have the form [ADDRESS:][PUBLISHED:]TARGET[/PROTOCOL]');
  const [first, count] = rangeOf(target);
  const [firstPublished, publishedCount] = published ? rangeOf(published) : [0, count];
  if (publishedCount !== count && count > 1)
    throw new SyntaxError('has port ranges of different sizes: give both the same size');
  const portAt = (i: number): Port => ({
    target: first + i,
    protocol: protocol.toLowerCase(),
    ...(published && { published: publishedCount === count ? String(firstPublished + i) : published }),
    ...(address && { host_ip: address.replace(/^\[(.*)\]$/, '$1') }),
  });
  return count > MAX_PORT_RANGE ? [{ ...portAt(0), count }] : Array.from({ length: count }, (_, i) => portAt(i));
}

function rangeOf(text: string): readonly [first: number, count: number] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (!(Number(first) <= Number(last) && Number(last) <= 65_535))
    throw new SyntaxError('has an invalid port number: use one up to 65535, or an ascending range');
  return [Number(first), Number(last) - Number(first) + 1];
}

/** `[SOURCE:]TARGET[:OPTIONS]`. Returns the long syntax. */
export function parseMount(text: string): object {
  const parts = text.split(':');
  if (parts.length > 3 || parts.includes('')) throw new SyntaxError('must have the form [SOURCE:]TARGET[:OPTIONS]');
  const [source = '', target, optionList = ''] = parts;
  if (target === undefined) return { type: 'volume', target: source };
  const options = optionList.split(',');
  const propagation = options.findLast((option) => /^r?(private|shared|slave)$/.test(option));
  const selinux = options.findLast((option) => /^z$/i.test(option));
  return {
    type: /^[./~]/.test(source) ? 'bind' : 'volume',
    source,
    target,
    ...(options.findLast((option) => /^r[ow]$/.test(option)) === 'ro' && { read_only: true }),
    ...((propagation || selinux) && { bind: { ...(propagation && { propagation }), ...(selinux && { selinux }) } }),
    ...(options.includes('nocopy') && { volume: { nocopy: true } }),
  };
}

const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5 } as const;
const DURATION_PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d|w)/gy;

/** Returns milliseconds. */
export function parseDuration(text: string): number {
  const parts = [...text.matchAll(DURATION_PART)];
  if (text !== '0' && (text === '' || parts.map(([part]) => part).join('') !== text))
    throw new SyntaxError('must be a duration, such as 1m30s');
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS], 0);
}

/** Returns bytes. -1 means no limit. */
export function parseBytes(text: string): number {
  if (text === '-1') return -1;
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?(?:e\+\d+)?) ?(?:([kmgtp])i?)?b?$/i.exec(text) ?? [];
  if (amount === undefined) throw new SyntaxError('must be a size, such as 512m');
  return Math.floor(Number(amount) * 1024 ** (unit === '' ? 0 : 'kmgtp'.indexOf(unit.toLowerCase()) + 1));
}
