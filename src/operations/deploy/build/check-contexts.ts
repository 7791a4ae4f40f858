import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { badInput } from '../../../base/exit.ts';
import { isLocalContext } from '../../../compose/project/build.ts';
import { diskEntries, isWithin } from '../../../compose/project/entries.ts';
import { realPathOf } from '../../../spec-files/ask-git.ts';
import { secretFilesOf } from '../../../spec-files/secret-files.ts';
import type { DeployPlan } from '../deploy-plan.ts';
import { sourcePathOf } from '../locate-project.ts';
import { MANIFEST } from '../project-copy.ts';
import { buildsOf } from './bake-file.ts';
import { isExcluded } from './dockerignore.ts';

/** The lines that each ignore file lacks. */
type MissingLines = Map<string, Set<string>>;

/**
 * Refuses a context that is missing or outside the project, or through which skep's own files would enter an image.
 * Returns the lines of a warning about the project's private files, which a build may need.
 */
export function checkContexts(plan: DeployPlan, keys: readonly string[]): readonly string[] {
  const { loaded, project, paths } = plan;
  const own = { paths: ownPathsOf(plan), missing: new Map() as MissingLines };
  const unwanted = { paths: privatePathsOf(plan), missing: new Map() as MissingLines };
  for (const [key, build] of buildsOf(plan, keys))
    for (const context of [build.context, ...Object.values(build.additional_contexts ?? {})].filter(isLocalContext)) {
      const refuse = (problem: string) =>
        badInput(`${loaded.locate(['services', key, 'build'])}: service ${key}: ${problem}. Nothing was written.`);
      // `..` leads from the copy into the specs directory, which may itself be in the project.
      if (!isWithin(project.source, context) || (project.home !== project.source && isWithin(paths.specs, context)))
        throw refuse('a build context is outside of the project directory: deploy a parent directory, with --file');
      if (!existsSync(context)) throw refuse(`the build context ${context} does not exist`);
      const root = realPathOf(context);
      const kind = (['status', 'state'] as const).find((name) => realPathOf(paths[name]) === root);
      if (kind) throw refuse(`its build context is skep's ${kind} directory: choose another one with --${kind}`);
      const ownFile = `${resolve(context, String(build.dockerfile ?? 'Dockerfile'))}.dockerignore`;
      const file = context === build.context && existsSync(ownFile) ? ownFile : join(context, '.dockerignore');
      const rules = existsSync(file) ? readFileSync(file, 'utf8') : '';
      for (const { paths: candidates, missing } of [own, unwanted]) {
        const inside = candidates.filter((path) => path !== root && isWithin(root, path));
        for (const path of inside.filter((one) => !inside.some((other) => other !== one && isWithin(other, one)))) {
          const segments = relative(root, path).split(sep);
          const line = `/${segments.join('/').replace(/[*?[\\]/g, '\\$&')}`;
          if (!isExcluded(rules, segments)) missing.set(file, (missing.get(file) ?? new Set()).add(line));
        }
      }
    }
  if (own.missing.size > 0)
    throw badInput(
      [
        "A build context contains skep's own files, so an image could get your secrets and the cluster's keys. Nothing was written.",
        ...adviceFor(own.missing),
      ].join('\n'),
    );
  if (unwanted.missing.size === 0) return [];
  return [
    'Warning: a build context contains private files or .git. An image that copies them discloses them, and one with .git changes with every commit.',
    ...adviceFor(unwanted.missing),
  ];
}

const adviceFor = (missing: MissingLines): readonly string[] =>
  [...missing].flatMap(([file, lines]) => [`Add these lines to the end of ${file}:`, ...lines]);

/** The real paths of the project's history, and of its files that skep keeps out of git. */
function privatePathsOf({ project, git }: DeployPlan): readonly string[] {
  const inProject = [...git.ignored.keys()].filter((path) => isWithin(project.home, path));
  return [join(project.home, '.git'), ...inProject]
    .map((path) => sourcePathOf(project, path))
    .filter((path) => existsSync(path))
    .map(realPathOf);
}

/**
 * The real paths that belong in no image. A project in the specs directory cannot exclude all of that directory, so they
 * include the specs, the copies of other projects, and the secrets that its own stack does not read.
 */
function ownPathsOf({ paths, located, others, git }: DeployPlan): readonly string[] {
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
