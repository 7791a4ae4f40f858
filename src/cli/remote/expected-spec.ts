import { describeError } from '../../base/events.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { readController, readStatus } from '../../report/status-files.ts';
import type { ExpectedSpec } from '../../spec-files/delivery/parts/expected-spec.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** See `expectedSpecOf`. Reads the files of an installed controller only if its status, or the last command from here, shows another spec than the local one. */
export async function readExpectedSpec(
  located: LocatedSpec,
  after: 'push' | 'lastRun',
  paths: Paths,
  context: CliContext,
): Promise<ExpectedSpec | null> {
  const { name, spec } = located.document;
  if (!name || !spec?.spec.controller || context.env.SKEP_INSTALLED) return null;
  const reported = (await readStatus(paths.status, name).catch(() => null))?.status.specHash;
  const hash = specHashOf(spec);
  const isWhole = (reported ?? hash) === hash && (await sentSpecHashOf(spec, paths)) === hash;
  if (isWhole || (await readController(paths.status))?.git) return null;
  const [{ withReleaseStore }, { expectedSpecOf }] = await Promise.all([
    import('../install/open-release-store.ts'),
    import('../../spec-files/delivery/parts/expected-spec.ts'),
  ]);
  try {
    const files = await withReleaseStore(located, paths, context, (store) => store.read());
    return await expectedSpecOf(located, files, after, paths, context);
  } catch (error) {
    context.signal.throwIfAborted();
    const warning = `Warning: cannot read the controller's files, so ${located.file.shown} counts as the whole spec. Entries that it lacks may belong to another repository. ${describeError(error)}`;
    printStderr(context, printable(warning));
    return null;
  }
}
