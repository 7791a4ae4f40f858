import { mkdir } from 'node:fs/promises';
import { type EventSink, fanOut } from '../base/events.ts';
import type { ControllerEnd } from '../controller/loop/controller.ts';
import type { LeaseTimes } from '../controller/loop/lease-times.ts';
import { ignoreInGit } from '../controller/store/ignore-in-git.ts';
import type { RunOptions } from '../model/run-options.ts';
import { type ManageClustersDeps, manageClusters } from './manage-clusters.ts';
import { type OpenState, openState } from './open-state.ts';
import type { ProviderDeps } from './provider-needs.ts';
import { buildProvider } from './providers.ts';
import { openLog, serve } from './run-outputs.ts';
import { servicesOnDemand } from './web-services.ts';

export interface RunDeps extends Omit<ProviderDeps, 'owner' | 'state' | 'stateTable' | 'specs'> {
  readonly pid: number;
  readonly lease: LeaseTimes;
  /** Writes a line to stderr. Never throws. */
  readonly log: (line: string) => void;
  /** For a controller on its own EC2 instance, whose files and lease differ. */
  readonly extend?: (state: OpenState, sink: EventSink) => Partial<ManageClustersDeps>;
}

/** `skep run`: builds the stores and providers, runs the controller, and returns the exit code. */
export async function runSkep(
  options: RunOptions,
  deps: RunDeps,
  signal: AbortSignal,
  onPage: (link: string | null) => void = () => {},
): Promise<number> {
  const { paths, owner } = options;
  const fleet = options.fleet ? { fleet: options.fleet } : {};
  for (const path of [paths.status, paths.state]) await mkdir(path, { recursive: true });
  ignoreInGit(paths);
  const providerDeps = { ...deps, owner, state: paths.state, stateTable: paths.table, specs: paths.specs };
  const logSink = openLog(options, deps);
  const state = await openState(options, deps, logSink);
  const metrics =
    options.web && (await import('../web/metrics.ts')).createMetrics({ ...deps, ...fleet, statuses: state.statuses });
  const log = metrics ? fanOut([logSink, metrics]) : logSink;
  const sink = fanOut([log, state.history]);
  const providers = {
    aws: await buildProvider('aws', providerDeps, sink),
    cloud: await buildProvider('cloud', providerDeps, sink),
    hosts: await buildProvider('hosts', providerDeps, sink),
    local: await buildProvider('local', providerDeps, sink),
    simulated: await buildProvider('simulated', providerDeps, sink),
  };
  const { services, close: closeServices } = servicesOnDemand(async (kind) => providers[kind], deps.clock);
  const { describeStack } = providers.aws.infrastructure;
  const web =
    metrics && (await serve(options, { ...deps, ...fleet, sink, metrics, services, describeStack, ...state.forWeb }));
  onPage(web?.link ?? null);
  try {
    const manage = (following = {}) =>
      manageClusters(options, { ...deps, providers, state, log, metrics, ...following }, signal);
    const { git } = options;
    const outcome = git
      ? await (await import('./follow-branch.ts')).withFollowedBranch(
          { ...options, git },
          { ...deps, sink },
          signal,
          manage,
        )
      : await manage(deps.extend?.(state, sink));
    if (options.once && outcome.kind === 'stopped') {
      deps.log('Interrupted before all clusters were reconciled.\n');
      return 1;
    }
    return exitCodeOf(outcome, log);
  } finally {
    await closeServices();
    // Close concurrently, so that a stuck web server cannot keep the providers' SSH connections, and with them the
    // process, alive.
    const closing = [web?.close(), ...Object.values(providers).map((provider) => provider.close())];
    await Promise.all(closing).finally(() => state.close());
  }
}

/** For `--once`: returns 0 if everything settled in the desired state. Otherwise logs the reasons and returns 1. */
function exitCodeOf(outcome: ControllerEnd, sink: EventSink): number {
  if (outcome.kind === 'stopped') return 0;
  const failed = outcome.clusters.filter((cluster) => !cluster.ok);
  for (const { name, because } of failed) sink.emit('SKP203', { cluster: name, what: because });
  return failed.length === 0 && outcome.errors.length === 0 && !outcome.vanished ? 0 : 1;
}
