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

/** A part of the project that gets a variable's value. */
export interface VariableUser {
  readonly kind: 'service' | 'build' | 'volume' | 'network';
  /** For a build, that of its service. */
  readonly name: string;
}

export interface SetVariable {
  readonly name: string;
  readonly paths: readonly string[];
  /** These get exactly the value. */
  readonly users: readonly VariableUser[];
  /** Something gets it in another form, such as a list of options that a command splits into words. */
  readonly isAltered: boolean;
}

/** What a run knows about a stack with `released: true`, whose controller keeps its files, secrets and images. */
export interface ReleaseDraft {
  /** The release that this one replaces. */
  readonly current: StackSource | null;
  readonly spec: SpecChoice;
  readonly tree: WorkTree;
  readonly commit: SourceCommit | null;
  /** All secrets of the new release, including those that it only carries. */
  readonly secrets: readonly string[];
  /** The secrets that the stack reads again, after the current release only carried them. */
  readonly restoredFiles: readonly string[];
  /** The secrets and variables whose value the operator has chosen in this run, even if that is the stored one. */
  readonly chosen: readonly SecretDifference[];
  /** The local secrets that the release sends, whole or only some variables. */
  readonly sentFiles: readonly SecretDifference[];
  readonly setVariables: readonly SetVariable[];
  /** Production keeps these, although the local ones differ. */
  readonly keptFiles: readonly SecretDifference[];
  /** The state directory's record once the release is published. */
  readonly sent: SentSecrets;
}
