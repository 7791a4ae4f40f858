import type { Command } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { Paths } from '../../model/paths.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';
import { timeoutFlag } from '../flags.ts';
import { waitFor, warnIfNoController } from '../wait/wait-for.ts';

export interface SyncFlags {
  readonly sync?: true;
  readonly timeout: number;
}

export function withSync(command: Command, state = 'Ready', timeoutNote = ''): Command {
  return command
    .option('--sync', `wait until the cluster is ${state}`)
    .addOption(timeoutFlag(`with --sync: maximum time to wait${timeoutNote}`));
}

/** Call after an edit. With `--sync`, waits until exactly this version of the spec is Ready. */
export async function syncReady(
  spec: ClusterSpec,
  flags: SyncFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  if (runsOnInstance(spec)) return (await import('../aws/push.ts')).syncInstance(spec, flags, paths, context);
  const { runsOnManagers } = await import('../../model/installed/layout.ts');
  if (runsOnManagers(spec)) {
    const { deliverEdit } = await import('../install/deliver-edit.ts');
    await deliverEdit(spec.metadata.name, flags.sync === true, paths, context);
  }
  if (!flags.sync) {
    await warnIfNoController(paths.status, context);
    return EXIT.success;
  }
  const { sentSpecHashOf } = await import('../../spec-files/delivery/parts/last-merge.ts');
  const target = { for: 'Ready', specHash: await sentSpecHashOf(spec, paths) } as const;
  const { name } = spec.metadata;
  const [located] = spec.spec.controller ? specsNamed(await readSpecDirectory(paths.specs), name) : [];
  const nextSpecHash =
    located && (await (await import('../remote/expected-spec.ts')).followExpectedSpec(located, paths, context));
  return waitFor({ name, target, nextSpecHash, statusDir: paths.status, timeoutMs: flags.timeout }, context);
}
