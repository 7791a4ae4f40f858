import { shorten } from '../shorten.ts';
import { nearest } from './suggest.ts';

/** Why a time zone name is invalid, and what is allowed. Null if it is valid. */
export function timeZoneError(text: string): string | null {
  if (isTimeZone(text)) return null;
  const suggestion = nearest(text, Intl.supportedValuesOf('timeZone'));
  const hint = suggestion === null ? '' : `; did you mean ${JSON.stringify(suggestion)}?`;
  return `${JSON.stringify(shorten(text))} is not a valid time zone (allowed: UTC, or a name such as Europe/Paris${hint})`;
}

/** Caches valid time zones. The first check takes about 15 ms, which a spec with the default zone need not pay. */
const validTimeZones = new Set(['UTC']);

/** Fixed offsets such as +02:00 are refused here, though some versions of Node accept them as time zones. */
function isTimeZone(text: string): boolean {
  if (!/^[A-Za-z]/.test(text)) return false;
  if (validTimeZones.has(text)) return true;
  try {
    new Intl.DateTimeFormat('en', { timeZone: text });
    validTimeZones.add(text);
    return true;
  } catch {
    return false;
  }
}
