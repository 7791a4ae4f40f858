const UNITS = 'bkmgtp';

/** Parses a size such as `500M` as Docker does, in powers of 1024. */
export function parseDockerSize(text: string): number {
  const [, number = '0', unit = 'b'] = /^([\d.]+)\s*([bkmgtp])?i?b?$/i.exec(text.trim()) ?? [];
  return Math.round(Number(number) * 1024 ** UNITS.indexOf(unit.toLowerCase()));
}
