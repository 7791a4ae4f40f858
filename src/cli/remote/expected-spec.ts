import { describeError } from '../../base/events.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { readController, readStatus } from '../../report/status-files.ts';
import type { ExpectedSpec } from '../../spec-files/delivery/parts/expected-spec.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

interface ReadOptions {
  /** Defaults to the hash in the status. */
  readonly reportedHash?: string;
  /** Gets the controller's files, if they were read. */
  readonly onRead?: (files: ControllerFiles) => void;
}

/** See `expectedSpecOf`. Reads the files of an installed controller only if its status, or the last command from here, shows another spec than the local one. */
export async function readExpectedSpec(
  located: LocatedSpec,
  after: 'push' | 'lastRun',
  paths: Paths,
  context: CliContext,
  { reportedHash, onRead }: ReadOptions = {},
): Promise<ExpectedSpec | null> {
  const { name, spec } = located.document;
  if (!name || !spec?.spec.controller || context.env.SKEP_INSTALLED) return null;
  const reported = reportedHash ?? (await reportedHashOf(name, paths));
  const hash = specHashOf(spec);
  const isWhole = (reported ?? hash) === hash && (await sentSpecHashOf(spec, paths)) === hash;
  if (isWhole || (await readController(paths.status))?.git) return null;
  const [{ withReleaseStore }, { expectedSpecOf }] = await Promise.all([
    import('../install/open-release-store.ts'),
    import('../../spec-files/delivery/parts/expected-spec.ts'),
  ]);
  try {
    const files = await withReleaseStore(located, paths, context, (store) => store.read());
    onRead?.(files);
    return await expectedSpecOf(located, files, after, paths, context);
  } catch (error) {
    context.signal.throwIfAborted();
    const warning = `Warning: cannot read the controller's files, so ${located.file.shown} counts as the whole spec. Entries that it lacks may belong to another repository. ${describeError(error)}`;
    printStderr(context, printable(warning));
    return null;
  }
}

/**
 * For `WaitOptions.nextSpecHash`: another repository may change its parts during a wait. Merges again once for each spec that
 * the status reports after this call.
 */
export async function followExpectedSpec(located: LocatedSpec, paths: Paths, context: CliContext) {
  const { name, spec } = located.document;
  if (!name || !spec?.spec.controller) return undefined;
  let known = await reportedHashOf(name, paths);
  return async (reported: string): Promise<string | null> => {
    if (reported === known) return null;
    known = reported;
    const expected = await readExpectedSpec(located, 'lastRun', paths, context, { reportedHash: reported });
    return specHashOf(expected?.located.document.spec ?? spec);
  };
}

const reportedHashOf = async (name: string, paths: Paths) =>
  (await readStatus(paths.status, name).catch(() => null))?.status.specHash;
