/** Formats ms since the epoch as ISO 8601 UTC. Reads no clock. */
export function isoTime(ms: number): string {
  // biome-ignore lint/style/noRestrictedGlobals: formats a given number, reads no clock
  return new Date(ms).toISOString();
}

/** Formats a time for messages: `2026-11-21 14:02:11 UTC`. */
export const formatUtcTime = (ms: number): string => `${isoTime(ms).slice(0, 19).replace('T', ' ')} UTC`;

/** Parses ISO 8601 into ms since the epoch. NaN if invalid. */
export function fromIsoTime(text: string): number {
  // biome-ignore lint/style/noRestrictedGlobals: parses a given text, reads no clock
  return Date.parse(text);
}
