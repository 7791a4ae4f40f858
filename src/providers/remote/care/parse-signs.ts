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
 * Derives host conditions from the output of `SIGNS_SCRIPT`. A missing fact yields no condition: see `parseSkippedChecks`.
 * @param now skep's time when the output arrived, in ms since the epoch
 */
export function parseSigns(text: string, now: number): readonly HostCondition[] {
  return factsIn(text).flatMap(({ name, said }) => CONDITION_PARSERS[name]?.(said, now) ?? []);
}

/** The checks that `SIGNS_SCRIPT` could not run: those that it reports itself, and those whose measurement is missing. */
export function parseSkippedChecks(text: string): readonly SkippedCheck[] {
  const facts = factsIn(text);
  const lacks = (name: string, form: RegExp): boolean => {
    const given = facts.filter((fact) => fact.name === name);
    return given.length === 0 || given.some(({ said }) => !form.test(said));
  };
  return oncePerCheck([
    ...facts.flatMap(({ name, said }) => (name === 'unknown' ? parseSkipped(said) : [])),
    ...skipAll(lacks('disk', /^\d+ \d+/) ? ['disk'] : [], 'no-result'),
    ...skipAll(lacks('memory', /^\d+ \d+$/) ? ['memory'] : [], 'no-result'),
    ...skipAll(lacks('now', /^\d+$/) ? ['clock'] : [], 'no-result'),
  ]);
}

const factsIn = (text: string): readonly { readonly name: string; readonly said: string }[] =>
  text.split('\t').flatMap((fact) => {
    const [, name = '', said = ''] = /^(\w+) (.*)$/.exec(fact.trim()) ?? [];
    return name === '' ? [] : [{ name, said: said.trim() }];
  });

/**
 * The size and free space of the disk that holds Docker's images, in bytes. Excludes reserved blocks, as `df` does.
 * Null if the server did not report it.
 */
export function parseDiskSpace(text: string): Pick<DiskUse, 'total' | 'free' | 'imagesAt'> | null {
  // If images have a separate disk, it is reported last.
  const [, free, used, at] = [...text.matchAll(/(?:^|\t)disk \d+ (\d+) (\d+) ?([^\t]*)/g)].at(-1) ?? [];
  if (!free || !used) return null;
  const room = { total: (Number(used) + Number(free)) * 1024, free: Number(free) * 1024 };
  return at?.trim() ? { ...room, imagesAt: at.trim() } : room;
}

const isNearlyExhausted = (free: number, total: number): boolean => total > 0 && free / total < MIN_FREE_FRACTION;
const numbersIn = (said: string): readonly [number, number] => {
  const [first, second] = said.split(' ').map(Number);
  return [first ?? Number.NaN, second ?? Number.NaN];
};

const CONDITION_PARSERS: Readonly<Record<string, (said: string, now: number) => HostCondition | null>> = {
  restarts(said) {
    const [system, time = ''] = said.split(' ');
    return { sign: 'RebootsByItself', what: /^\d/.test(time) ? time : '', system: system === 'dnf' ? 'dnf' : 'apt' };
  },
  reboot(said) {
    const [, since, what = ''] = /^(\d*) ?(.*)$/.exec(said) ?? [];
    return { sign: 'RebootNeeded', what, ...(since && { since: Number(since) * 1_000 }) };
  },
  barred: (said) => ({ sign: 'RebootBarred', what: said }),
  console: (said) => ({
    sign: 'RebootBarred',
    what: `the passphrase for ${said} must be entered at boot`,
    atConsole: true,
  }),
  engine: (said) => ({ sign: 'EngineMayRestart', what: said }),
  waiting(said) {
    const [count = '', ...system] = said.split(/ +/);
    return { sign: 'UpdatesWait', what: count, system: system.includes('fedora') ? 'dnf' : 'apt' };
  },
  disk(said) {
    const [total, free] = numbersIn(said);
    const what = said.split(' ')[3] ?? '';
    return isDiskLow({ free: free * 1024, total: total * 1024 }) ? { sign: 'DiskFull', what } : null;
  },
  inodes(said) {
    const [total, free] = numbersIn(said);
    return isNearlyExhausted(free, total) ? { sign: 'InodesFull', what: said.split(' ')[2] ?? '' } : null;
  },
  readonly: (said) => ({ sign: 'DiskReadOnly', what: said }),
  fails(said) {
    const [disk = '', errors] = said.split(' ');
    return errors === 'smart' || Number(errors) >= DISK_ERROR_THRESHOLD ? { sign: 'DiskFails', what: disk } : null;
  },
  memory(said) {
    const [total, available] = numbersIn(said);
    return isNearlyExhausted(available, total) ? { sign: 'MemoryLow', what: '' } : null;
  },
  killed: (said) => ({ sign: 'MemoryLow', what: said }),
  units: (said) => ({ sign: 'UnitFailed', what: said }),
  off(said) {
    const [, seconds, names = ''] = /^(\d+) (.+)$/.exec(said) ?? [];
    return Number(seconds) >= STOPPED_CONTAINER_GRACE_S ? { sign: 'ContainersOff', what: names } : null;
  },
  certificate(said, now) {
    const certificate = parseCertificate(said);
    if (certificate === null) return null;
    const [from, to] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
    const late = to - (to - from) * MIN_CERT_LIFETIME_FRACTION;
    return now > late ? { sign: 'CertificateEnds', what: formatUtcTime(to), since: late } : null;
  },
  now(said, now) {
    const aheadS = Math.round((Number(said) - now / 1_000) / 10) * 10;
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
