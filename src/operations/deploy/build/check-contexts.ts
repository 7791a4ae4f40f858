import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { gitStatesOf, realPathOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { isLocalContext } from '../../../compose/project/build.ts';
import { diskEntries, isWithin } from '../../../compose/project/entries.ts';
import { secretFilesOf } from '../../../spec-files/secret-files.ts';
import type { DeployDraft, DeployPlan } from '../deploy-plan.ts';
import { relativePath, sourcePathOf } from '../locate-project.ts';
import { MANIFEST } from '../project-copy.ts';
import type { ResolvedBuild } from './build-sections.ts';
import { isExcluded } from './dockerignore.ts';
import { privateFilesUnder } from './private-paths.ts';
import type { VisibleFiles } from './scan-checkout.ts';

type DraftWithFiles = DeployDraft & Pick<DeployPlan, 'git'>;

/** A local directory that a build reads. */
interface BuildContext {
  /** A real path. */
  readonly root: string;
  /** The ignore file that applies to it. It need not exist. */
  readonly ignoreFile: string;
  isExcluded(path: string): boolean;
}

/**
 * Refuses a context that is missing or outside the project, or through which skep's own files would enter an image.
 * Returns what the builds see, and the lines of a warning about the project's private files, which a build may need.
 */
export async function checkContexts(
  plan: DraftWithFiles,
  builds: ReadonlyMap<string, ResolvedBuild>,
  caller: Caller,
): Promise<{ readonly visible: VisibleFiles; readonly warning: readonly string[] }> {
  const all = [...builds].flatMap(([key, build]) =>
    [build.context, ...Object.values(build.additional_contexts)]
      .filter(isLocalContext)
      .map((directory) => contextOf(directory, key, build, plan)),
  );
  const contexts = [...new Map(all.map((context) => [`${context.root}\0${context.ignoreFile}`, context])).values()];
  const own = adviceFor(contexts, ownPathsOf(plan));
  if (own.length > 0)
    throw badInput(
      [
        "A build context contains skep's own files, so an image could get your secrets and the cluster's keys. Nothing was written.",
        ...own,
      ].join('\n'),
    );
  const found = contexts.flatMap(({ root, isExcluded }) => privateFilesUnder(root, isExcluded));
  const candidates = [...new Set([...knownPrivatePathsOf(plan, builds), ...found])].filter((path) =>
    contexts.some((context) => isVisible(context, path)),
  );
  const { tracked } = plan.release?.tree ?? (await gitStatesOf(candidates, caller));
  const history = realPathOf(join(plan.project.source, '.git'));
  // Mirrored statuses have no secrets, but change with every run. Scripts that never excluded them must keep working.
  const { statusCopy } = plan.paths;
  const changing = [history, ...(statusCopy ? [realPathOf(statusCopy)] : [])].filter((path) => existsSync(path));
  const untracked = candidates.filter((path) => !tracked.has(path));
  const includes = (path: string) => contexts.some((context) => path === context.root || isVisible(context, path));
  const advice = adviceFor(contexts, [...changing, ...untracked]);
  const warning = [
    "Warning: a build context contains private files, .git or skep's status. An image that copies them discloses them, and one with .git or the status changes with every release. Exclude each of them, unless the build reads it.",
    ...advice,
  ];
  return { visible: { includes, untracked }, warning: advice.length === 0 ? [] : warning };
}

function contextOf(directory: string, key: string, build: ResolvedBuild, plan: DraftWithFiles): BuildContext {
  const { loaded, project, paths } = plan;
  const refuse = (problem: string) =>
    badInput(`${loaded.locate(['services', key, 'build'])}: service ${key}: ${problem}. Nothing was written.`);
  // `..` leads from the copy into the specs directory, which may itself be in the project.
  if (!isWithin(project.source, directory) || (project.home !== project.source && isWithin(paths.specs, directory)))
    throw refuse('a build context is outside of the project directory: deploy a parent directory, with --file');
  if (!existsSync(directory))
    throw refuse(`the build context ${directory} does not exist: correct the path, or check out its git submodule`);
  const root = realPathOf(directory);
  const kind = (['status', 'state'] as const).find((name) => realPathOf(paths[name]) === root);
  if (kind) throw refuse(`its build context is skep's ${kind} directory: choose another one with --${kind}`);
  const ownFile = `${resolve(directory, build.dockerfile || 'Dockerfile')}.dockerignore`;
  const ignoreFile = directory === build.context && existsSync(ownFile) ? ownFile : join(directory, '.dockerignore');
  const rules = existsSync(ignoreFile) ? readFileSync(ignoreFile, 'utf8') : '';
  return { root, ignoreFile, isExcluded: (path) => isExcluded(rules, relative(root, path).split(sep)) };
}

const isVisible = ({ root, isExcluded }: BuildContext, path: string): boolean =>
  path !== root && isWithin(root, path) && !isExcluded(path);

/** The lines that each ignore file needs, so that no build sees these real paths. */
const adviceFor = (contexts: readonly BuildContext[], paths: readonly string[]): readonly string[] =>
  contexts.flatMap((context) => {
    const visible = [...new Set(paths)].filter((path) => isVisible(context, path));
    const lines = visible
      .filter((path) => !visible.some((other) => other !== path && isWithin(other, path)))
      .map((path) => `/${relativePath(context.root, path).replace(/[*?[\\]/g, '\\$&')}`);
    return lines.length === 0 ? [] : [`Add these lines to the end of ${context.ignoreFile}:`, ...lines];
  });

/** The real paths of the files that skep keeps out of git, and of all declared secrets and keys. */
function knownPrivatePathsOf(
  { project, git, loaded }: DraftWithFiles,
  builds: ReadonlyMap<string, ResolvedBuild>,
): readonly string[] {
  const declared = [...loaded.secrets.values()].flatMap(({ value }) => value.file ?? []);
  const ofStack = [...git.ignored.keys(), ...declared].filter((path) => isWithin(project.home, path));
  const ofBuilds = [...builds.values()].flatMap(({ secrets, ssh }) => [
    ...secrets.flatMap((secret) => ('file' in secret ? secret.file : [])),
    ...Object.values(ssh).flatMap((path) => path ?? []),
  ]);
  return [...ofStack.map((path) => sourcePathOf(project, path)), ...ofBuilds]
    .filter((path) => existsSync(path))
    .map(realPathOf);
}

/**
 * The real paths that belong in no image. A project in the specs directory cannot exclude all of that directory, so they
 * include the specs, the copies of other projects, and the secrets that its own stack does not read.
 */
function ownPathsOf({ paths, located, others, git }: DraftWithFiles): readonly string[] {
  const read = diskEntries(paths.specs);
  function textOf(path: string): string {
    const entry = read(path);
    return entry.kind === 'file' ? entry.bytes.toString() : '';
  }
  const inSpecs = [located, ...others.filter(({ document }) => document.name !== null)].flatMap((place) => {
    const directory = dirname(place.file.path);
    const stacks = read(join(directory, 'stacks'));
    const copies = (stacks.kind === 'directory' ? stacks.names : []).map((name) => join(directory, 'stacks', name));
    const secrets = [
      ...secretFilesOf(place, textOf, read).map(({ path }) => path),
      ...(place.document.spec?.spec.stacks ?? []).flatMap(({ privateFiles = [] }) => privateFiles),
    ].map((path) => resolve(directory, path));
    return [
      place.file.path,
      ...copies.filter((copy) => existsSync(join(copy, MANIFEST))),
      ...secrets.filter((path) => !git.files.some((file) => file.path === path)),
    ];
  });
  return [paths.specs, paths.status, paths.state, ...inSpecs].map(realPathOf);
}
