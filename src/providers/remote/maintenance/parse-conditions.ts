import { X509Certificate } from 'node:crypto';
import type { DiskUse } from '../../../model/hosts/disk-use.ts';
import { type HostCondition, MAX_CLOCK_SKEW_S } from '../../../model/hosts/host-conditions.ts';
import { isDiskLow } from '../../../model/hosts/host-limits.ts';
import { oncePerCheck, parseSkipped, type SkippedCheck, skipAll } from '../../../model/hosts/skipped-check.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';

/** A server starts to fail when less than this fraction of its memory or inodes is free. */
const MIN_FREE_FRACTION = 0.05;
/** This many I/O errors in an hour indicate a failing disk. */
const DISK_ERROR_THRESHOLD = 3;
/** Docker normally renews a certificate when about half of its lifetime remains. */
const MIN_CERT_LIFETIME_FRACTION = 0.1;
/** Containers on a swarm network start only when the node is active again, a few seconds after its engine. */
const STOPPED_CONTAINER_GRACE_S = 120;

/**
 * Parses the output of `hostConditionsScript`. A missing fact yields no condition: see `parseSkippedChecks`.
 * @param now skep's time when the output arrived, in ms since the epoch
 */
export function parseHostConditions(text: string, now: number): readonly HostCondition[] {
  // Both the mount table and ext4's error counter may report a file system.
  const facts = new Map(parseFactList(text).map((fact) => [`${fact.name} ${fact.value}`, fact]));
  return [...facts.values()].flatMap(({ name, value }) => CONDITION_PARSERS[name]?.(value, now) ?? []);
}

/** Whether `diskCheckScript` ran to its end. On a failed root file system, a shell may start but no other program. */
export const isDiskCheckComplete = (text: string): boolean =>
  parseFactList(text).some(({ name, value }) => name === 'complete' && value === 'yes');

/** The checks that the script could not run: those that it reports itself, and those whose measurement is missing. */
export function parseSkippedChecks(text: string): readonly SkippedCheck[] {
  const facts = parseFactList(text);
  const isMissing = (name: string, pattern: RegExp): boolean => {
    const matching = facts.filter((fact) => fact.name === name);
    return matching.length === 0 || matching.some(({ value }) => !pattern.test(value));
  };
  return oncePerCheck([
    ...facts.flatMap(({ name, value }) => (name === 'unknown' ? parseSkipped(value) : [])),
    ...skipAll(isMissing('disk', /^\d+ \d+/) ? ['disk'] : [], 'no-result'),
    ...skipAll(isMissing('memory', /^\d+ \d+$/) ? ['memory'] : [], 'no-result'),
    ...skipAll(isMissing('now', /^\d+$/) ? ['clock'] : [], 'no-result'),
  ]);
}

const parseFactList = (text: string): readonly { readonly name: string; readonly value: string }[] =>
  text.split('\t').flatMap((fact) => {
    const [, name = '', value = ''] = /^(\w+) (.*)$/.exec(fact.trim()) ?? [];
    return name === '' ? [] : [{ name, value: value.trim() }];
  });

/**
 * The size and free space of the disk that holds Docker's images, in bytes. Excludes reserved blocks, as `df` does.
 * Null if the server did not report it.
 */
export function parseDiskSpace(text: string): Pick<DiskUse, 'total' | 'free' | 'imagesAt'> | null {
  // If images have a separate disk, it is reported last.
  const [, free, used, imagesPath] = [...text.matchAll(/(?:^|\t)disk \d+ (\d+) (\d+) ?([^\t]*)/g)].at(-1) ?? [];
  if (!free || !used) return null;
  const space = { total: (Number(used) + Number(free)) * 1024, free: Number(free) * 1024 };
  return imagesPath?.trim() ? { ...space, imagesAt: imagesPath.trim() } : space;
}

const isNearlyExhausted = (free: number, total: number): boolean => total > 0 && free / total < MIN_FREE_FRACTION;
const parseNumberPair = (value: string): readonly [number, number] => {
  const [first, second] = value.split(' ').map(Number);
  return [first ?? Number.NaN, second ?? Number.NaN];
};

const CONDITION_PARSERS: Readonly<Record<string, (value: string, now: number) => HostCondition | null>> = {
  restarts(value) {
    const [system, time = ''] = value.split(' ');
    return { sign: 'RebootsByItself', what: /^\d/.test(time) ? time : '', system: system === 'dnf' ? 'dnf' : 'apt' };
  },
  reboot(value) {
    const [, since, packages = ''] = /^(\d*) ?(.*)$/.exec(value) ?? [];
    return { sign: 'RebootNeeded', what: packages, ...(since && { since: Number(since) * 1_000 }) };
  },
  barred: (value) => ({ sign: 'RebootBarred', what: value }),
  console: (value) => ({
    sign: 'RebootBarred',
    what: `the passphrase for ${value} must be entered at boot`,
    atConsole: true,
  }),
  engine: (value) => ({ sign: 'EngineMayRestart', what: value }),
  waiting(value) {
    const [count = '', ...system] = value.split(/ +/);
    return { sign: 'UpdatesWait', what: count, system: system.includes('fedora') ? 'dnf' : 'apt' };
  },
  disk(value) {
    const [total, free] = parseNumberPair(value);
    const path = value.split(' ')[3] ?? '';
    return isDiskLow({ free: free * 1024, total: total * 1024 }) ? { sign: 'DiskFull', what: path } : null;
  },
  inodes(value) {
    const [total, free] = parseNumberPair(value);
    return isNearlyExhausted(free, total) ? { sign: 'InodesFull', what: value.split(' ')[2] ?? '' } : null;
  },
  readonly: (value) => ({ sign: 'DiskReadOnly', what: value }),
  corrupt: (value) => ({ sign: 'FileSystemErrors', what: value }),
  fails(value) {
    const [disk = '', errors] = value.split(' ');
    return errors === 'smart' || Number(errors) >= DISK_ERROR_THRESHOLD ? { sign: 'DiskFails', what: disk } : null;
  },
  memory(value) {
    const [total, available] = parseNumberPair(value);
    return isNearlyExhausted(available, total) ? { sign: 'MemoryLow', what: '' } : null;
  },
  killed: (value) => ({ sign: 'MemoryLow', what: value }),
  units: (value) => ({ sign: 'UnitFailed', what: value }),
  off(value) {
    const [, seconds, names = ''] = /^(\d+) (.+)$/.exec(value) ?? [];
    return Number(seconds) >= STOPPED_CONTAINER_GRACE_S ? { sign: 'ContainersOff', what: names } : null;
  },
  certificate(value, now) {
    const certificate = parseCertificate(value);
    if (certificate === null) return null;
    const from = Date.parse(certificate.validFrom);
    const to = Date.parse(certificate.validTo);
    const warnAt = to - (to - from) * MIN_CERT_LIFETIME_FRACTION;
    return now > warnAt ? { sign: 'CertificateEnds', what: formatUtcTime(to), since: warnAt } : null;
  },
  now(value, now) {
    const aheadS = Math.round((Number(value) - now / 1_000) / 10) * 10;
    return Math.abs(aheadS) >= MAX_CLOCK_SKEW_S ? { sign: 'ClockOff', what: '', aheadS } : null;
  },
};

function parseCertificate(base64: string): X509Certificate | null {
  try {
    return new X509Certificate(Buffer.from(base64, 'base64'));
  } catch {
    return null;
  }
}
