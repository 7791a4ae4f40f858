import { existsSync, lstatSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { realPathOf, repositoryOf } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { groupedBy } from '../../base/grouped-by.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { diskEntries, isWithin } from '../../compose/project/entries.ts';
import { ignoredByGit, updateGitignore } from '../../spec-files/ignored-files.ts';
import { assertSpecUnchanged, saveSpec } from '../../spec-files/save-spec.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { listedFilesOf, sourcePathOf } from './locate-project.ts';
import { MANIFEST, PRIVATE_MANIFEST, writeCopy } from './project-copy.ts';

/** Updates `.gitignore` before it writes any secret. Once it has started, an interrupt does not stop it halfway. */
export async function writeDeployment(plan: DeployPlan, caller: Caller): Promise<void> {
  const { request, located, project, text, spec, copy } = plan;
  const { path, shown, text: before } = located.file;
  await assertWritable(plan, caller);
  await ignorePrivateFiles(plan, { ...caller, signal: new AbortController().signal });
  if (request.takeover) await replaceFile(sourcePathOf(project, project.takeoverPath), request.takeover.text);
  const writeSpec = () => saveSpec({ path, shown, before, after: text, name: spec.metadata.name });
  const keystones = (project.existing ? [listedFilesOf(located, project.existing), project] : []).flatMap(
    ({ compose }) => compose.slice(0, 1),
  );
  await (copy ? writeCopy(project.home, copy, keystones, text === before ? null : writeSpec) : writeSpec());
  // Until now, such a file may have had private content.
  await updateGitignore(
    project.home,
    [],
    plan.git.files.flatMap((file) => (file.isPrivate ? [] : file.path)),
  );
}

export async function assertWritable(plan: DeployPlan, { signal }: Caller): Promise<void> {
  const { path, shown, text } = (plan.release?.spec.local ?? plan.located).file;
  await assertSpecUnchanged(path, shown, text);
  // A release has the files as they were read, and replaces none on this computer.
  if (!plan.release) assertFilesUnchanged(plan);
  assertNoOutsideLink(plan);
  if (signal.aborted) throw new CliError('Interrupted. Nothing was written.');
}

/** The question, a build and the transfer of images can take minutes. */
function assertFilesUnchanged({ request: { takeover }, paths, project, git, copy }: DeployPlan): void {
  const seen = new Map([...git.files.map(({ path, bytes }) => [path, bytes] as const), ...(copy?.seen ?? [])]);
  if (takeover) seen.set(sourcePathOf(project, project.takeoverPath), takeover.before);
  for (const [path, bytes] of seen) {
    const entry = diskEntries(isWithin(paths.specs, path) ? paths.specs : project.source)(path);
    if (entry.kind === 'file' ? !bytes?.equals(entry.bytes) : bytes !== null && entry.kind !== 'refused')
      throw new CliError(`${path} changed while this command ran. Nothing was written: try again.`);
  }
}

export function assertNoOutsideLink({ paths, project: { home }, copy }: DeployPlan): void {
  const specs = realPathOf(paths.specs);
  const isDangling = (path: string): boolean =>
    !existsSync(path) && (lstatOrNull(path)?.isSymbolicLink() || isDangling(dirname(path)));
  const own = ['.gitignore', MANIFEST, PRIVATE_MANIFEST].map((name) => join(home, name));
  const path = (copy ? [home, ...own, ...copy.seen.keys()] : []).find(
    (candidate) => isDangling(candidate) || !isWithin(specs, realPathOf(candidate)),
  );
  if (path)
    throw badInput(
      `${path} leads out of ${paths.specs} through a symbolic link, so skep would change or delete other files than its copy. Remove the link. Nothing was written.`,
    );
}

/** Null also if a parent is a file. */
function lstatOrNull(path: string) {
  try {
    return lstatSync(path);
  } catch {
    return null;
  }
}

async function ignorePrivateFiles({ project: { home }, git, copy }: DeployPlan, caller: Caller): Promise<void> {
  const digests = copy && copy.privatePaths.length > 0 ? [join(home, PRIVATE_MANIFEST)] : [];
  const ignored = [...git.ignored.keys(), ...digests];
  for (const [directory, paths] of groupedBy(ignored, (path) => (isWithin(home, path) ? home : dirname(path)))) {
    await updateGitignore(directory, paths, []);
    const real = realPathOf(directory);
    if (repositoryOf(real) === null) continue;
    const confirmed = await ignoredByGit(directory, paths, caller, true, ['--no-index']);
    // git stages a link to a directory, but nothing through it.
    const isStageable = (path: string): boolean =>
      realPathOf(dirname(path)) === join(real, relative(directory, dirname(path)));
    const exposed = paths.find((path) => !confirmed.has(path) && isStageable(path));
    if (exposed)
      throw badInput(
        `${exposed} must stay out of git, but a line with ! in a .gitignore includes it again. Remove that line. Only .gitignore was written.`,
      );
  }
}
