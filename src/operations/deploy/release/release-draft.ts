import type { SourceCommit, StackSource } from '../../../model/stack-source.ts';
import type { SpecChoice } from './choose-spec.ts';
import type { SentSecrets } from './sent-secrets.ts';
import type { WorkTree } from './work-tree.ts';

/** Paths are under the project's `home`. */

export interface SecretDifference {
  readonly path: string;
  /** Empty for a file without variables. */
  readonly variables: readonly string[];
}

export interface SetVariable {
  readonly name: string;
  readonly path: string;
  /** The project's own file has the same value. */
  readonly isSaved: boolean;
}

/** What a run knows about a stack with `released: true`, whose controller keeps its files, secrets and images. */
export interface ReleaseDraft {
  /** The release that this one replaces. */
  readonly current: StackSource | null;
  readonly spec: SpecChoice;
  readonly tree: WorkTree;
  readonly commit: SourceCommit | null;
  /** The local secrets that the release sends, whole or only some variables. */
  readonly sentFiles: readonly SecretDifference[];
  readonly setVariables: readonly SetVariable[];
  /** Production keeps these, although the local ones differ. */
  readonly keptFiles: readonly SecretDifference[];
  /** The state directory's record once the release is published. */
  readonly sent: SentSecrets;
}
