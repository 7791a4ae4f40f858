import { basename, dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import { runGit } from '../../../base/git.ts';
import { decodeText } from '../../../base/text-file.ts';
import { parseFile } from '../../../model/cluster-spec/parse.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import type { Paths } from '../../../model/paths.ts';
import { changesOf } from '../../../model/spec-changes.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { dayAndTime } from '../../../report/time.ts';
import { appendTo, changeText } from '../../../spec-files/change-spec.ts';
import { projectPath, specIn } from '../../../spec-files/delivery/cluster-files.ts';
import { saveControllerSpec, takeSpecAdvice } from '../../../spec-files/delivery/controller-spec.ts';
import { readRemoteFiles } from '../../../spec-files/delivery/git/work-tree.ts';
import { digestOf, readLastPush } from '../../../spec-files/delivery/last-push.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import { type SpecOrigin, specDigestOf } from '../../../spec-files/delivery/spec-origin.ts';
import { gitLines, searchHistory } from '../../../spec-files/git-history.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import { documentSpans, valueIn } from '../../../spec-files/yaml-edit/yaml-text.ts';
import { withoutResults } from './result-fields.ts';

/** Decides whether a release goes with the local spec or with the controller's. */

export interface SpecChoice {
  /**
   * `directory`: the controller reads the specs directory. `git`: it follows a branch. Otherwise its spec is pushed, and the
   * local one is the `same`, `newer` or `older`.
   */
  readonly kind: 'directory' | 'git' | 'same' | 'newer' | 'older';
  /** The spec that the release starts from. */
  readonly base: LocatedSpec;
  /** The spec as the specs directory has it. */
  readonly local: LocatedSpec;
  /** By Compose service: the images under the local entry's `built` that this run deploys. */
  readonly images?: Readonly<Record<string, string>>;
  /** For the plan. */
  readonly lines: readonly string[];
}

/** How many versions of the spec file are searched for the controller's. */
const MAX_VERSIONS = 20;

/** Throws if the local spec and the controller's have both changed. */
export async function chooseSpec(
  local: LocatedSpec,
  stack: string,
  controller: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<SpecChoice> {
  const { located: remote, set, specOrigin: origin } = controller;
  if (set === null) return { kind: 'directory', base: local, local, lines: [] };
  if (!remote?.document.spec) return { kind: controller.git ? 'git' : 'newer', base: local, local, lines: [] };
  if (origin === null) return chooseBranchSpec(local, remote, stack, controller, paths, caller);

  const base = withEntryOf(remote, local, stack);
  if (digestIn(base) === digestIn(remote)) return { kind: 'same', base, local, lines: [] };
  const fields = fieldsChanged(remote, base);
  const newer = { kind: 'newer', base, local, lines: [`Also sends ${local.file.shown}:`, ...fields] } as const;
  const isDeployed = (version: LocatedSpec): boolean =>
    digestIn(withEntryOf(remote, version, stack)) === digestIn(remote);
  const search = async () => (await isInHistory(local, origin, isDeployed, caller)) || null;
  if ((await searchHistory(dirname(local.file.path), search, caller)).found) return newer;
  const sender = `${origin.by}, ${dayAndTime(origin.at)}`;
  const takeCommand = () => saveControllerSpec(remote, local.file.path, paths);
  if ([local, base].some((version) => origin.earlier.includes(digestIn(version)))) {
    const line = `The controller keeps its spec (sent by ${sender}), because ${local.file.shown} is an earlier version of it.`;
    // A pipeline's checkout is discarded, so a copy into it would help nobody.
    const command = caller.env.SKEP_PIPELINE === 'true' ? null : await takeCommand();
    return { kind: 'older', base: remote, local, lines: [command ? `${line} Pull, or run: ${command}` : line] };
  }
  const cluster = local.document.name ?? '';
  const path = projectPath(paths.specs, remote.file.path);
  const last = await readLastPush(cluster, paths, set.pushed?.files);
  if (last?.own[path] === digestOf(set.pushed?.files[path] ?? '')) return newer;
  // A push of a spec without the entry would remove the stack.
  const force =
    base === local ? ` To replace the controller's spec anyway: ${SKEP.push(cluster, { force: true })}` : '';
  throw new CliError(
    [
      `Both ${local.file.shown} and the controller's spec (sent by ${sender}) have changed. Yours would set:`,
      ...fields,
      `Nothing was written. Pull or merge the other change first.${force}`,
      ...takeSpecAdvice(await takeCommand()),
    ].join('\n'),
  );
}

/** Whether `text` can replace a local spec that is an earlier version of it, without losing a comment or another cluster. */
export function canReplaceOlder({ local, base }: SpecChoice, text: string): boolean {
  const comments = local.file.text.match(/(?<=^|\s)#.*\S/gm) ?? [];
  const isAlone = [local, base].every(({ file }) => file.documents.length === 1);
  return isAlone && local.file.path === base.file.path && comments.every((comment) => text.includes(comment));
}

/** The branch decides, also if the controller has not fetched its latest commit yet, as just after a merge. */
async function chooseBranchSpec(
  local: LocatedSpec,
  remote: LocatedSpec,
  stack: string,
  { git }: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<SpecChoice> {
  let base = remote;
  if (git && (digestIn(local) !== digestIn(remote) || !isReleased(entryIn(remote, stack)))) {
    const path = projectPath(paths.specs, local.file.path);
    const branch = await readRemoteFiles(paths.specs, git, [path], caller).catch(() => null);
    const latest = branch && specIn(branch.files, local.document.name ?? '', paths.specs);
    if (latest?.document.spec) base = latest;
  }
  const line = `The controller takes its spec from the branch ${git?.branch}, from which ${local.file.shown} differs.`;
  return { kind: 'git', base, local, lines: digestIn(local) === digestIn(base) ? [] : [line] };
}

const digestIn = ({ document: { spec } }: LocatedSpec): string => (spec ? specDigestOf(spec) : '');

export function fieldsChanged(from: LocatedSpec, to: LocatedSpec): readonly string[] {
  const choicesOf = (spec: ClusterSpec) => ({
    ...spec,
    spec: { ...spec.spec, stacks: (spec.spec.stacks ?? []).map(withoutResults) },
  });
  const before = from.document.spec;
  const after = to.document.spec;
  return before && after ? changesOf(choicesOf(before), choicesOf(after)).map((line) => `  ${line}`) : [];
}

export function withText({ file, document }: LocatedSpec, text: string): LocatedSpec {
  const edited = { ...file, text, ...parseFile(file.shown, text) };
  return { file: edited, document: edited.documents.find(({ name }) => name === document.name) ?? document };
}

/** A run that created the entry, or gave it `released: true`, need not have committed that. */
function withEntryOf(remote: LocatedSpec, local: LocatedSpec, stack: string): LocatedSpec {
  const cluster = local.document.name ?? '';
  const indexIn = ({ document }: LocatedSpec) => document.spec?.spec.stacks?.findIndex(({ name }) => name === stack);
  const own = entryIn(local, stack);
  if (!isReleased(entryIn(remote, stack)) || own?.released !== undefined) return local;
  if (own) {
    const change = { path: `spec.stacks[${indexIn(local)}].released`, value: true };
    return withText(local, changeText(local.file.text, cluster, [change]).text);
  }
  const span = documentSpans(remote.file.text).find(({ name }) => name === cluster);
  const entry = span && valueIn(remote.file.text, span, `spec.stacks[${indexIn(remote)}]`);
  return entry ? withText(local, appendTo(local.file.text, cluster, 'spec.stacks', [entry])) : local;
}

/**
 * Whether HEAD's history has the controller's spec, at or after the time at which it was sent. An earlier version
 * proves nothing, because sending it may have been a rollback.
 */
async function isInHistory(
  local: LocatedSpec,
  { commit, at }: SpecOrigin,
  isDeployed: (version: LocatedSpec) => boolean,
  caller: Caller,
): Promise<boolean> {
  const directory = dirname(local.file.path);
  const name = `./${basename(local.file.path)}`;
  if (
    commit &&
    (await gitLines(directory, ['merge-base', '--is-ancestor', '--end-of-options', commit, 'HEAD'], caller))
  )
    return true;
  const log = ['log', `--max-count=${MAX_VERSIONS}`, '--format=%H %ct', 'HEAD', '--', name];
  for (const line of (await gitLines(directory, log, caller)) ?? []) {
    const [hash, seconds] = line.split(' ');
    const { stdout } = await runGit(directory, ['cat-file', '--filters', `${hash}:${name}`], caller);
    const version = withText(local, decodeText(stdout));
    if (version.document !== local.document && isDeployed(version)) return true;
    if (Number(seconds) * 1_000 < at - 1_000) break;
  }
  return false;
}
