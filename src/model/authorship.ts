import type { SourceCommit } from './stack-source.ts';

/** Who wrote the current version of a cluster spec. */
export type Authorship =
  | { readonly commit: string; readonly author: string; readonly subject: string; readonly isDirty?: true }
  /** The file has uncommitted changes or is untracked. */
  | 'by hand';

export const authorshipOf = ({ commit, author, subject, isDirty }: SourceCommit): Exclude<Authorship, 'by hand'> => ({
  commit,
  author,
  subject,
  ...(isDirty && { isDirty }),
});
