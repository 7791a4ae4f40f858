import { join } from 'node:path';
import process from 'node:process';
import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import { createLogSink } from '../controller/store/log-sink.ts';
import type { RunOptions } from '../model/run-options.ts';
import type { WebDependencies } from '../web/dependencies.ts';
import type { Web } from '../web/open-web.ts';
import { lossyFile } from './outputs.ts';
import type { ProviderDeps } from './provider-needs.ts';

/** The web UI and the log of `skep run`. */

export async function serve(
  { web, paths }: RunOptions,
  { variable, ...deps }: Omit<WebDependencies, 'paths'> & Pick<ProviderDeps, 'variable'>,
): Promise<Web | null> {
  if (web === null) return null;
  const { openWeb } = await import('../web/open-web.ts');
  const gitEnv = { PATH: variable('PATH'), HOME: variable('HOME') };
  return openWeb(web, { ...deps, paths, gitEnv }, variable('USER') || 'operator');
}

export function openLog(
  options: RunOptions,
  { clock, log }: { readonly clock: Clock; readonly log: (line: string) => void },
): EventSink {
  const { logToFile, logLevel: level, logFormat: format, paths } = options;
  if (level === 'silent') return { emit: () => {} };
  const write = logToFile ? lossyFile(join(paths.state, 'skep.log')) : log;
  const color = !logToFile && process.stderr.isTTY === true && !process.env.NO_COLOR;
  return createLogSink({ level, format, clock, write, color });
}
