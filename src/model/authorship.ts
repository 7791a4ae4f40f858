/** Who wrote the current version of a cluster spec. */
export type Authorship =
  | { readonly commit: string; readonly author: string; readonly subject: string }
  /** The file has uncommitted changes or is untracked. */
  | 'by hand';
