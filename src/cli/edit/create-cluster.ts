import { relative } from 'node:path';
import { minCountOf } from '../../model/cluster-spec/pool-count.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { printable } from '../../report/printable.ts';
import { print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { createSpecFile, type NewSpecOptions } from './new-spec.ts';
import { type SyncFlags, syncReady } from './sync.ts';

/** Writes a new cluster spec and reports it. With `--sync`, waits until the cluster is Ready. */
export async function createCluster(
  wanted: NewSpecOptions,
  flags: SyncFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { path, spec } = await createSpecFile(wanted, paths, context);
  const { provider, managers, workers } = spec.spec;
  const nodes = managers.count + workers.reduce((sum, pool) => sum + minCountOf(pool.count), 0);
  const shown = relative(context.cwd, path);
  print(
    context,
    `${printable(shown.startsWith('..') ? path : shown)} declares ${wanted.name}: ${provider}, ${nodes} nodes.`,
  );
  if (traitsOf(spec).needsOwnEngine) await warnWithoutEngine(paths, context);
  return syncReady(spec, flags, paths, context);
}

/** Only a warning: skep creates the cluster as soon as an engine is available. */
async function warnWithoutEngine(paths: Paths, context: CliContext): Promise<void> {
  const exam = await context.hostExam(paths);
  try {
    const answer = await exam.engine(context.signal);
    if (!answer.answers)
      say(
        context,
        printable(`No Docker engine is reachable on this host yet (${answer.why}). To diagnose, run: ${SKEP.doctor()}`),
      );
  } finally {
    exam.close();
  }
}
