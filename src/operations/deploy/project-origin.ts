import { relative } from 'node:path';
import { realPathOf } from '../../base/ask-git.ts';
import { placeDigestOf, type Remote, repositoryDigestOf } from '../../spec-files/git-remote.ts';

/** Identifies the project from which a copy was made. It is committed, so it has digests instead of addresses. */
export interface ProjectOrigin {
  /** Of the git remote and the directory in the repository. Equal in every clone. Undefined without a remote. */
  readonly repository?: string | undefined;
  /** The values of `repository` for other addresses of that remote, separated by spaces, since a manifest has only strings. */
  readonly aliases?: string | undefined;
  /** Of the path from the specs directory to the project. */
  readonly directory?: string | undefined;
  /** The name that the project's files declared, if any. */
  readonly name?: string | undefined;
}

export const originOf = (source: string, specs: string, remote: Remote | null): ProjectOrigin => ({
  directory: placeDigestOf(relative(realPathOf(specs), source)),
  repository: remote ? repositoryDigestOf(remote) : undefined,
});

/** The digests of all addresses under which the project is known. */
export const digestsOf = ({ repository, aliases }: ProjectOrigin): readonly string[] => [
  ...(repository ? [repository] : []),
  ...(aliases?.split(' ') ?? []),
];

/** `origin` as another address of `known`, whose first address stays the identity that all stacks of the project share. */
export function withAlias(origin: ProjectOrigin, known: ProjectOrigin): ProjectOrigin {
  const [repository, ...aliases] = new Set([...digestsOf(known), ...digestsOf(origin)]);
  return { ...origin, repository, aliases: aliases.join(' ') || undefined };
}

/** Undefined if that cannot be known: a clone without a remote may be anywhere. */
export function isSameProject(a: ProjectOrigin, b: ProjectOrigin): boolean | undefined {
  if (a.repository && b.repository) return digestsOf(a).some((one) => digestsOf(b).includes(one));
  return a.directory === b.directory ? true : undefined;
}
