import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { type EventSink, fanOut } from '../base/events.ts';
import type { RunOptions } from '../cli/context.ts';
import { ignoreInGit } from '../cli/files/ignore-in-git.ts';
import type { ControllerEnd } from '../controller/loop/controller.ts';
import type { LeaseTimes } from '../controller/loop/lease-times.ts';
import { createLogSink } from '../controller/store/log-sink.ts';
import type { WebDependencies } from '../web/dependencies.ts';
import type { Web } from '../web/open-web.ts';
import { manageClusters } from './keep-clusters.ts';
import { openState } from './open-state.ts';
import { lossyFile } from './outputs.ts';
import type { ProviderNeeds } from './provider-needs.ts';
import { buildProvider } from './providers.ts';

export interface RunNeeds extends Omit<ProviderNeeds, 'owner' | 'state' | 'stateTable' | 'specs'> {
  readonly pid: number;
  readonly lease: LeaseTimes;
  /** Writes a line to stderr. Never throws. */
  readonly log: (line: string) => void;
}

/** `skep run`: builds the stores and providers, runs the controller, and returns the exit code. */
export async function runSkep(
  options: RunOptions,
  needs: RunNeeds,
  signal: AbortSignal,
  onPage: (link: string | null) => void = () => {},
): Promise<number> {
  const { paths, owner } = options;
  const fleet = options.fleet ? { fleet: options.fleet } : {};
  for (const path of [paths.status, paths.state]) await mkdir(path, { recursive: true });
  ignoreInGit(paths);
  const all = { ...needs, owner, state: paths.state, stateTable: paths.table, specs: paths.specs };
  const own = openLog(options, needs);
  const kept = await openState(options, needs, own);
  const metrics =
    options.web && (await import('../web/metrics.ts')).createMetrics({ ...needs, ...fleet, statuses: kept.statuses });
  const log = metrics ? fanOut([own, metrics]) : own;
  const sink = fanOut([log, kept.history]);
  const providers = {
    aws: await buildProvider('aws', all, sink),
    cloud: await buildProvider('cloud', all, sink),
    hosts: await buildProvider('hosts', all, sink),
    local: await buildProvider('local', all, sink),
    simulated: await buildProvider('simulated', all, sink),
  };
  const web = metrics && (await serve(options, { ...needs, ...fleet, sink, metrics, ...kept.forWeb }));
  onPage(web?.link ?? null);
  try {
    const end = await manageClusters(options, { ...needs, providers, kept, log, metrics }, signal);
    if (options.once && end.kind === 'stopped') {
      needs.log('Interrupted before all clusters were reconciled.\n');
      return 1;
    }
    return exitCodeOf(end, log);
  } finally {
    // Close concurrently, so that a stuck web server cannot keep the providers' SSH connections, and with them the
    // process, alive.
    const closing = [web?.close(), ...Object.values(providers).map((provider) => provider.close())];
    await Promise.all(closing).finally(() => kept.close());
  }
}

async function serve(
  { web, paths }: RunOptions,
  { variable, ...needs }: Omit<WebDependencies, 'paths'> & Pick<RunNeeds, 'variable'>,
): Promise<Web | null> {
  if (web === null) return null;
  const { openWeb } = await import('../web/open-web.ts');
  return openWeb(web, { ...needs, paths }, variable('USER') || 'operator');
}

function openLog(options: RunOptions, { clock, log }: RunNeeds): EventSink {
  const { logToFile, logLevel: level, logFormat: format, paths } = options;
  if (level === 'silent') return { emit: () => {} };
  const write = logToFile ? lossyFile(join(paths.state, 'skep.log')) : log;
  const color = !logToFile && process.stderr.isTTY === true && !process.env.NO_COLOR;
  return createLogSink({ level, format, clock, write, color });
}

/** For `--once`: returns 0 if everything settled in the desired state. Otherwise logs the reasons and returns 1. */
function exitCodeOf(end: ControllerEnd, sink: EventSink): number {
  if (end.kind === 'stopped') return 0;
  const troubled = end.clusters.filter((cluster) => !cluster.ok);
  for (const { name, because } of troubled) sink.emit('SKP203', { cluster: name, what: because });
  return troubled.length === 0 && end.complaints.length === 0 && !end.vanished ? 0 : 1;
}
