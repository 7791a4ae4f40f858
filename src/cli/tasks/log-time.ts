import { InvalidArgumentError } from 'commander';

const DURATION = /^[+-]?((\d+\.?\d*|\.\d+)([nuµμm]?s|[mhd]))+$/;
/** Seconds since the epoch, or a date, whose remainder Docker checks. */
const TIMESTAMP = /^(-?\d+(\.\d*)?$|\d{4}-\d\d-\d\d|$)/;

/** Parses the value of `--since` or `--until`. Docker has no unit for days, so they become hours. */
export function parseLogTime(text: string): string {
  if (TIMESTAMP.test(text)) return text;
  if (DURATION.test(text)) return text.replace(/([\d.]+)d/g, (_, days) => `${Number(days) * 24}h`);
  throw new InvalidArgumentError(
    'Expected a duration such as 42m, 3h or 2d, or a time such as 2026-12-21 or 2026-12-21T13:23:37Z.',
  );
}
