import { dirname, join } from 'node:path';
import { type Authorship, authorshipOf } from '../model/authorship.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import type { Desired } from '../model/desired.ts';
import type { ObservedStack } from '../model/stack.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import type { ReportedDeployment } from '../model/status/trends.ts';
import { type Step, startsDeployment } from '../model/step.ts';
import type { Reconciliation } from './reconcile-context.ts';

/**
 * A stack's compose files, its env file, and the directories below the spec's that contain the compose files, where
 * configs and secrets usually are.
 * @param base the directory of the spec
 */
export function stackPathsOf(
  base: string,
  { compose, env }: Pick<StackDeclaration, 'compose' | 'env'>,
): readonly string[] {
  const files = compose.map((path) => join(base, path));
  const directories = files.map(dirname).filter((directory) => directory !== base);
  return [...files, ...directories, ...(env === null ? [] : [join(base, env)])];
}

/**
 * The last commit to the files of each stack that these steps deploy, or whose uncommitted deployment a new commit may
 * have added. A released stack has the commit of its release.
 * @param before the previous status. If other files were deployed at the same commit, an uncommitted file has changed
 */
export async function stackAuthorsOf(
  steps: readonly Step[],
  desired: Desired | null,
  before: Pick<ClusterStatus, 'deployments' | 'source'> | undefined,
  { authorOf }: Pick<Reconciliation, 'authorOf'>,
  stacks: readonly ObservedStack[] = [],
): Promise<Readonly<Record<string, Authorship | null>>> {
  const authors: Record<string, Authorship | null> = {};
  for (const { name, release } of stacks) if (release?.commit) authors[name] = authorshipOf(release.commit);
  if (!desired || !authorOf) return authors;
  const base = dirname(desired.source.path);
  const deployments = before?.deployments ?? [];
  const isNewCommit = desired.source.commit !== (before?.source?.commit ?? null);
  for (const { name, compose, env, released } of desired.spec.spec.stacks ?? []) {
    if (released) continue;
    const started = steps.flatMap((step) => (startsDeployment(step) && step.stack === name ? step.hash : [])).at(0);
    const hash = started ?? (isNewCommit ? uncommittedHashOf(name, deployments) : undefined);
    if (hash === undefined) continue;
    const files = compose.map((path) => join(base, path));
    const related = stackPathsOf(base, { compose, env });
    const found = await Promise.all(files.map((file) => authorOf(file, related)));
    const author = found.includes('by hand') ? 'by hand' : (found[0] ?? null);
    const commit = typeof author === 'object' ? author?.commit : undefined;
    const earlier = deployments.find((other) => commit && other.stack === name && other.commit === commit);
    // An edit may have been deployed just before the commit, which added a further edit to the env file.
    const isPremature = async () =>
      earlier?.result === 'Deploying' && env !== null && (await authorOf(join(base, env))) !== 'by hand';
    authors[name] = earlier && earlier.hash !== hash && !(await isPremature()) ? 'by hand' : author;
  }
  return authors;
}

/** The hash of the stack's latest deployment, if no commit is known for these files. */
function uncommittedHashOf(name: string, deployments: readonly ReportedDeployment[]): string | undefined {
  const [latest, previous] = deployments.filter(({ stack }) => stack === name);
  return latest?.commit === undefined && latest?.hash !== previous?.hash ? latest?.hash : undefined;
}
