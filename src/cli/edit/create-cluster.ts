import { relative } from 'node:path';
import { minCountOf } from '../../model/cluster-spec/pool-count.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { printable } from '../../report/printable.ts';
import { createSpecFile, type NewSpecOptions } from '../../spec-files/new-spec.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, syncReady } from './sync.ts';

/** Writes a new cluster spec and reports it. With `--sync`, waits until the cluster is Ready. */
export async function createCluster(
  options: NewSpecOptions,
  flags: SyncFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { path, spec } = await createSpecFile(options, paths, context);
  const { provider, managers, workers } = spec.spec;
  const nodes = managers.count + workers.reduce((sum, pool) => sum + minCountOf(pool.count), 0);
  const displayPath = relative(context.cwd, path);
  print(
    context,
    `${printable(displayPath.startsWith('..') ? path : displayPath)} declares ${options.name}: ${provider}, ${nodes} nodes.`,
  );
  if (traitsOf(spec).usesLocalEngine) await warnWithoutEngine(paths, context);
  return syncReady(spec, flags, paths, context);
}

/** Only a warning: skep creates the cluster as soon as an engine is available. */
async function warnWithoutEngine(paths: Paths, context: CliContext): Promise<void> {
  const preflight = await context.hostPreflight(paths);
  try {
    const probe = await preflight.engine(context.signal);
    if (!probe.answers)
      printStderr(
        context,
        printable(`No Docker engine is reachable on this host yet (${probe.why}). To diagnose, run: ${SKEP.doctor()}`),
      );
  } finally {
    preflight.close();
  }
}
