import { dirname, relative, resolve, sep } from 'node:path';
import { SLEEP_CANCELLED } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import { INSTANCE_VARIABLE, runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased } from '../../model/stack-source.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { annotateDifferences } from '../annotate.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** The status matters most during an outage, when a manager may accept a connection and then not respond. */
const COMPARISON_LIMIT_MS = 10_000;

/**
 * Prints how these specs and their files differ from those of their installed controllers. It never fails, and changes no exit code.
 * @param command a plan shows the difference from a followed branch itself
 * @param downloaded the controllers' files that the command has read already
 */
export async function reportUnsentEdits(
  specs: readonly LocatedSpec[],
  command: 'status' | 'plan',
  paths: Paths,
  context: CliContext,
  downloaded: ReadonlyMap<LocatedSpec, ControllerFiles> = new Map(),
): Promise<void> {
  // There, the specs are the controller's own.
  if (context.env.SKEP_INSTALLED || context.env[INSTANCE_VARIABLE]) return;
  const describe = (one: LocatedSpec) => describeUnsentEdits(one, downloaded.get(one), command, paths, context);
  const lines = (await Promise.all(specs.map(describe))).flat();
  for (const line of lines) printStderr(context, printable(line));
  annotateDifferences(lines, context);
}

async function describeUnsentEdits(
  local: LocatedSpec,
  downloaded: ControllerFiles | undefined,
  command: 'status' | 'plan',
  paths: Paths,
  context: CliContext,
): Promise<readonly string[]> {
  const { name, spec } = local.document;
  if (!name || !spec || !(runsOnManagers(spec) || runsOnInstance(spec))) return [];
  if (!local.file.path.startsWith(paths.specs + sep)) return [];
  const status = await readStatus(paths.status, name).catch(() => null);
  if (!status) return [];
  const shown = relative(context.cwd, local.file.path);
  const isSame = status.status.specHash === specHashOf(spec);
  const describeBranch = (branch: string): readonly string[] =>
    isSame || !status.status.specHash || command === 'plan'
      ? []
      : [
          `The controller does not have this version of ${shown}. Pull if it is outdated. If you edited it, commit it, and push the branch ${branch}`,
        ];
  const controller = await readController(paths.status);
  if (controller?.git) return describeBranch(controller.git.branch);
  // The other files of a released stack are secrets, or belong to its release.
  if (isSame && (spec.spec.stacks ?? []).every(isReleased) && !(await hasCommittedBackupEnv(local, context))) return [];
  const notCompared = (reason: string) => [
    `${name}: ${shown} and its files were not compared with the controller's: ${reason}`,
  ];
  // The heartbeat of several controllers is that of any stopped one.
  const responds =
    runsOnManagers(spec) && context.mirror
      ? context.mirror.leaderOf(name) !== undefined
      : isAlive(controller, context.clock.now());
  if (!responds) return notCompared('the controller does not respond');

  const done = new AbortController();
  const signal = AbortSignal.any([context.signal, done.signal]);
  const timeout = context.clock
    .sleep(COMPARISON_LIMIT_MS, signal)
    .then(() => notCompared(`that took more than ${COMPARISON_LIMIT_MS / 1_000} seconds`));
  try {
    return await Promise.race([
      compare(local, downloaded, shown, describeBranch, paths, { ...context, signal }),
      timeout,
    ]);
  } catch (error) {
    return context.signal.aborted ? [] : notCompared(describeError(error));
  } finally {
    done.abort(SLEEP_CANCELLED);
  }
}

/** Unless it is committed, that file is a secret, and no reason to download the controller's files. */
async function hasCommittedBackupEnv({ file, document }: LocatedSpec, context: CliContext): Promise<boolean> {
  const backups = document.spec?.spec.backups;
  if (!backups) return false;
  const { historyOf } = await import('../../spec-files/delivery/parts/history.ts');
  return (await historyOf(resolve(dirname(file.path), backups.env), () => true, context).at('HEAD')) === true;
}

async function compare(
  local: LocatedSpec,
  downloaded: ControllerFiles | undefined,
  shown: string,
  describeBranch: (branch: string) => readonly string[],
  paths: Paths,
  context: CliContext,
): Promise<readonly string[]> {
  const [{ withReleaseStore }, { compareCheckout }, { describeDifferences }] = await Promise.all([
    import('../install/open-release-store.ts'),
    import('../../spec-files/delivery/parts/compare-checkout.ts'),
    import('../../spec-files/delivery/parts/explain-differences.ts'),
  ]);
  const files = downloaded ?? (await withReleaseStore(local, paths, context, (store) => store.read()));
  const { located: remote, set, git } = files;
  // The status of several controllers names no branch.
  if (git) return describeBranch(git.branch);
  const cluster = local.document.name ?? '';
  if (!remote || !set?.pushed)
    return [`${cluster}: The controller has no spec. To send ${shown}: ${SKEP.push(cluster)}`];
  if (!remote.document.spec) throw new Error("this version of skep cannot read the controller's spec");
  return describeDifferences(
    cluster,
    shown,
    await compareCheckout({ local, remote, pushed: set.pushed }, paths, context),
  );
}
