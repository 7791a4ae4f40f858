import type { Caller, TimedCaller } from '../../base/caller.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Files } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { saveSpec } from '../save-spec.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { encodeFile, filterFiles, isProjectPath, projectPath, specIn, specsPath } from './cluster-files.ts';
import { ConcurrentPush, type FileDestination, publishLayer } from './destination.ts';
import { gitSourceIn } from './git/source.ts';
import { rememberMerge } from './parts/last-merge.ts';
import { withKeptFiles } from './parts/merge-files.ts';
import { originsFile, originsIn, type PushedLayer } from './parts/origins.ts';
import { editParts, entryPart, withoutPart } from './parts/spec-parts.ts';
import { entryIn, releasePath } from './releases.ts';
import { specOriginFile } from './spec-origin.ts';

/** Removes one entry from the controller's spec, whichever repository it belongs to. Nothing comes from the checkout. */

export type Push = Pick<PushedLayer, 'digest' | 'at'>;

export interface EntryRemoval {
  readonly stack: string;
  readonly pushed: PushedLayer;
  /** The controller's spec. */
  readonly remote: LocatedSpec;
  /** That spec without the entry. It is `remote` itself if the entry is gone already. */
  readonly next: LocatedSpec;
  /** The project files of `next`. */
  readonly project: Files;
  /** The files that only the entry refers to, relative to the specs directory. */
  readonly removedFiles: readonly string[];
  readonly hasRelease: boolean;
  /** The controller has had this entry. Otherwise services of that name are not skep's. */
  readonly wasDeclared: boolean;
}

/** Each lost race means that another run has published. */
const MAX_ATTEMPTS = 30;

/** Reads the controller's files. Throws if the entry cannot be removed. */
export async function planEntryRemoval(
  destination: FileDestination,
  local: LocatedSpec,
  stack: string,
  { specs }: Paths,
): Promise<EntryRemoval> {
  const cluster = local.document.name ?? '';
  const pushed = (await destination.read())?.pushed;
  if (!pushed)
    throw new CliError(
      `The installation is incomplete, or its files were deleted. To repair it: ${SKEP.install(cluster)}`,
    );
  const git = gitSourceIn(pushed.files);
  if (git)
    throw badInput(
      `The controller takes its spec from the branch ${git.branch} of ${git.url}. Delete the entry of ${stack} there, commit, and push the branch. Nothing was changed.`,
    );
  const remote = specIn(pushed.files, cluster, specs);
  if (!remote?.document.spec)
    throw new CliError(
      "This version of skep cannot read the controller's spec: upgrade it if a newer one sent that. Nothing was changed.",
    );
  assertNoDependents(remote, stack, "the controller's spec", `, and run ${SKEP.push(cluster)} in its repository`);
  assertNoDependents(local, stack, local.file.shown, '');
  const next = entryIn(remote, stack) ? withoutPart(remote, entryPart(stack)) : remote;
  if (!next.document.spec)
    throw badInput(
      [
        `The controller's spec would be invalid without ${stack}:`,
        ...next.document.errors.map(({ message }) => `  ${message}`),
        'Nothing was changed.',
      ].join('\n'),
    );
  const specFile = { [projectPath(specs, remote.file.path)]: encodeFile(next.file.text) };
  const before = filterFiles(pushed.files, isProjectPath);
  const project = next === remote ? before : withKeptFiles(specFile, before, cluster);
  const removedFiles = Object.keys(before).flatMap((path) => (path in project ? [] : specsPath(path)));
  const hasRelease = releasePath(stack) in pushed.files;
  const wasDeclared = next !== remote || hasRelease || originsIn(pushed, remote)(entryPart(stack)).earlier.length > 0;
  return { stack, pushed, remote, next, project, removedFiles, hasRelease, wasDeclared };
}

function assertNoDependents({ document }: LocatedSpec, stack: string, place: string, delivery: string): void {
  const names = (document.spec?.spec.stacks ?? []).flatMap(({ name, after }) => (after?.includes(stack) ? name : []));
  if (names.length > 0)
    throw badInput(
      `In ${place}, the entry of ${names.join(' and of ')} lists ${stack} under after. First remove that stack too, or delete ${stack} from its list${delivery}. Nothing was changed.`,
    );
}

/**
 * Publishes the spec without the entry, and then deletes the entry from the local file. Safe to repeat.
 * Returns the controller's spec, the push that has it, and what became of the local entry: `anchored` if another part uses its YAML anchor.
 */
export async function removeEntry(
  destination: FileDestination,
  { local, stack, by }: { readonly local: LocatedSpec; readonly stack: string; readonly by: string },
  paths: Paths,
  caller: Caller & TimedCaller,
): Promise<{
  readonly sent: LocatedSpec;
  readonly push: Push;
  readonly localEntry: 'absent' | 'deleted' | 'anchored';
}> {
  const cluster = local.document.name ?? '';
  let removal: EntryRemoval;
  let push: Push;
  for (let attempt = 1; ; attempt++) {
    removal = await planEntryRemoval(destination, local, stack, paths);
    try {
      push = removal.next === removal.remote ? removal.pushed : await publish(destination, removal, by, paths, caller);
      break;
    } catch (error) {
      if (!(error instanceof ConcurrentPush) || attempt >= MAX_ATTEMPTS) throw error;
    }
  }
  const sent = removal.next;
  const edited = entryIn(local, stack) ? editParts(local, new Map([[entryPart(stack), undefined]])) : local;
  if (!edited?.document.spec) return { sent, push, localEntry: 'anchored' };
  const { path, shown, text } = local.file;
  await saveSpec({ path, shown, before: text, after: edited.file.text, name: cluster });
  if (sent !== removal.remote)
    await rememberMerge({ local: edited, remote: sent, sent: [entryPart(stack)], at: caller.clock.now() }, paths);
  return { sent, push, localEntry: edited === local ? 'absent' : 'deleted' };
}

async function publish(
  destination: FileDestination,
  { pushed, remote, project }: EntryRemoval,
  by: string,
  paths: Paths,
  caller: Caller & TimedCaller,
): Promise<Push> {
  const cluster = remote.document.name ?? '';
  const layer = { ...filterFiles(pushed.files, (path) => !isProjectPath(path)), ...project };
  const files = {
    ...layer,
    ...(await originsFile({ cluster, pushed, layer, by }, paths, caller)),
    ...specOriginFile(pushed, layer, remote.document.spec),
  };
  // No commit has this spec.
  const head = await publishLayer(destination, cluster, {
    layer: 'pushed',
    files,
    commit: null,
    by,
    base: pushed.digest,
  });
  return head.pushed ?? pushed;
}
