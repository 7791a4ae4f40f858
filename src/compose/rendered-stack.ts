import type { DeclaredSpec, DeclaredStack } from '../model/stack.ts';
import type { StartProbes } from '../model/start-probes.ts';
import type { RawServices, StackFile } from './stack-file.ts';

/** One stack's files, merged and interpolated. */
export interface RenderedStack {
  readonly file: StackFile;
  readonly desired: DeclaredStack;
  readonly specs?: Readonly<Record<string, DeclaredSpec>>;
  readonly written?: RawServices;
  /** Warnings about where Swarm's behavior differs from the files. */
  readonly notices: readonly string[];
  /** Advice on avoiding failed requests during updates, one line each. Undefined if not checked. */
  readonly updateGaps?: readonly string[];
  /** The services whose image comes from a link that leaves the checkout. Omitted without such a link. */
  readonly linkedServices?: readonly string[];
  /** The variables used for interpolation. */
  readonly values: Readonly<Record<string, string>>;
  /** The content of the configs and secrets whose `file` is not on disk. */
  readonly generated?: ReadonlyMap<string, Buffer>;
  /** With `released: true`: the content of the other configs and secrets, which may be encrypted. */
  readonly released?: ReadonlyMap<string, Buffer>;
  /** With `format: Compose`: the absolute paths of all files that the stack needs. */
  readonly sourceFiles?: readonly string[];
  /** Omitted if no service has any. */
  readonly startProbes?: StartProbes;
}
