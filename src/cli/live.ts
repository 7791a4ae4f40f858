import type { Clock } from '../base/clock.ts';
import { drawTree } from '../report/branch.ts';
import { fleetTree } from '../report/fleet-tree.ts';
import type { Output } from '../report/output.ts';
import { paintFor, widthOf } from '../report/paint.ts';
import type { Fleet } from '../report/status-files.ts';
import { timeOfDay } from '../report/time.ts';
import { watchFleet } from '../report/watch-fleet.ts';
import type { CliContext } from './context.ts';
import { describeChanges } from './live/changes.ts';
import { createRedraw } from './live/redraw.ts';

export interface LiveOptions {
  readonly statusDir: string;
  readonly stdout: Output;
  readonly env: CliContext['env'];
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Show only this cluster. If null or undefined, show all. */
  readonly name?: string | null;
  /** Expand all clusters, including healthy ones. */
  readonly all?: boolean;
  /** Without a terminal, also print a line for each step of a node. */
  readonly nodes?: boolean;
  /** The controller runs in this process. */
  readonly isControllerInProcess?: boolean;
  /** Errors in a spec hide where the controller runs. */
  readonly isControllerUnknown?: boolean;
}

/** Shows the fleet until aborted: as a tree redrawn in place on a terminal, otherwise as one line per change. */
export async function drawLive(options: LiveOptions): Promise<void> {
  const snapshots = watchFleet(options);
  return options.stdout.isTTY && options.env.TERM !== 'dumb'
    ? redraw(snapshots, options)
    : printChanges(snapshots, options);
}

async function redraw(snapshots: AsyncIterable<Fleet>, options: LiveOptions): Promise<void> {
  const { stdout, env, clock, all = false, isControllerInProcess = false, isControllerUnknown = false } = options;
  const paint = paintFor(stdout, env);
  const screen = createRedraw(stdout);
  try {
    for await (const snapshot of snapshots) {
      const fleet = filterToCluster(snapshot, options.name ?? null);
      const tree = drawTree(
        fleetTree(fleet, { now: clock.now(), all, isInProcess: isControllerInProcess, isControllerUnknown }),
        widthOf(stdout, env),
        paint,
      );
      screen.draw(tree.length > 0 ? tree : [paint('dim', 'no clusters yet')]);
    }
  } finally {
    screen.finish();
  }
}

async function printChanges(
  snapshots: AsyncIterable<Fleet>,
  { stdout, clock, name = null, nodes = false }: LiveOptions,
): Promise<void> {
  let before: Fleet | null = null;
  for await (const snapshot of snapshots) {
    const fleet = filterToCluster(snapshot, name);
    for (const line of describeChanges(before, fleet, nodes)) stdout.write(`${timeOfDay(clock.now())} ${line}\n`);
    before = fleet;
  }
}

function filterToCluster(fleet: Fleet, name: string | null): Fleet {
  if (name === null) return fleet;
  return { ...fleet, clusters: fleet.clusters.filter((file) => file.metadata.name === name), source: null };
}
