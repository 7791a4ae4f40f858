import { join } from 'node:path';
import { CliError } from '../base/exit.ts';
import type { Fleet } from './status-files.ts';

/** Rejects if clusters may be missing from a fleet. Commands call this after they have printed what could be read. */
export function assertFleetComplete({ isIncomplete, unreadable }: Fleet, statusDir: string): void {
  if (!isIncomplete) return;
  const files = unreadable.map((line) => `  ${join(statusDir, line)}`);
  throw new CliError(['The result is incomplete. Cannot read:', ...files].join('\n'));
}
