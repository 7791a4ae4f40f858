import { InvalidArgumentError, Option } from 'commander';
import { DURATION_PATTERN, durationMs } from '../model/cluster-spec/duration.ts';
import { PROVIDER_KINDS, type ProviderKind } from '../model/ids.ts';
import type { WebAddress } from '../model/web-address.ts';
import type { Assignment } from '../spec-files/change-spec.ts';

/**
 * Parsers for flags and arguments. Each error lists the allowed values, and commander turns it into exit code 2. A
 * parser must not return null or undefined, because commander replaces those with an empty string.
 */

export function parseDuration(text: string): number {
  if (!DURATION_PATTERN.test(text)) throw new InvalidArgumentError('Allowed: a duration such as 30s, 15m, 1h30m.');
  return durationMs(text);
}

/** For durations where 0s is meaningless, such as a polling interval or the length of a pause. */
export function parsePositiveDuration(text: string): number {
  const ms = parseDuration(text);
  if (ms === 0) throw new InvalidArgumentError('Allowed: a duration longer than 0s, such as 30s, 15m, 1h30m.');
  return ms;
}

export function parseCount(text: string): number {
  if (!/^\d{1,6}$/.test(text)) throw new InvalidArgumentError('Allowed: a whole number, 0 or more.');
  return Number(text);
}

export function parsePositive(text: string): number {
  const count = parseCount(text);
  if (count === 0) throw new InvalidArgumentError('Allowed: a whole number, 1 or more.');
  return count;
}

/** `host:port`, or `off`. */
export function parseAddress(text: string): WebAddress | 'off' {
  if (text === 'off') return text;
  const [, host = '', port = ''] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  if (host === '' || Number(port) > 65_535)
    throw new InvalidArgumentError('Allowed: HOST:PORT, e.g. 127.0.0.1:7537, or off.');
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
}

/** The name distinguishes one fleet from another. It appears in titles, labels and an icon. */
export function parseFleetName(text: string): string {
  if (!/^[\p{L}\p{N}][\p{L}\p{N} ._-]{0,39}$/u.test(text))
    throw new InvalidArgumentError('Allowed: up to 40 letters, digits, spaces, dots and dashes, e.g. production.');
  return text.trim();
}

/** Parses the public URL of the web UI. Adds a trailing slash, so that paths can be appended. */
export function parsePageUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (!url || !/^https?:$/.test(url.protocol) || url.username || url.password || url.search || url.hash)
    throw new InvalidArgumentError('Allowed: the address of the web page, e.g. https://ops.example.com/skep/.');
  return url.href.replace(/\/?$/, '/');
}

/** `-o` with one of these formats; the first is the default. */
export function outputOption(...formats: readonly string[]): Option {
  const [first = 'text'] = formats;
  return new Option('-o, --output <format>', 'output format').choices([...formats]).default(first);
}

export function providerOption(): Option {
  return new Option('--provider <kind>', 'where the cluster runs').choices([...PROVIDER_KINDS]);
}

export type ProviderFlag = { readonly provider?: ProviderKind };

export function parseSet(text: string, previous: readonly Assignment[]): readonly Assignment[] {
  const index = text.indexOf('=');
  if (index < 1) throw new InvalidArgumentError('Allowed: path=value, e.g. spec.managers.count=3.');
  return [...previous, { path: text.slice(0, index), value: text.slice(index + 1) }];
}

export const timeoutFlag = (text: string): Option =>
  new Option('--timeout <duration>', text).argParser(parseDuration).default(600_000, '10m');
