import type { Project } from '../../compose/project/load-project.ts';
import type { TranslateProject } from '../../compose/read-project.ts';
import type { RenderedStack } from '../../compose/rendered-stack.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import type { ExposedPort } from '../../model/exposure/port-reach.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { BuildMode, BuildPlan } from './choose-builds.ts';
import type { DataPlan } from './data-directories.ts';
import type { LocatedProject, ProjectRequest } from './locate-project.ts';
import type { Operator } from './operator.ts';
import type { PreviousStack } from './previous-stack.ts';
import type { CheckTiming } from './probes/check-timing.ts';
import type { CopiedFile, CopyPlan } from './project-copy.ts';
import type { ReleaseDraft } from './release/release-draft.ts';

/** The stages of `skep deploy`: a request becomes a draft, and then a plan. Neither step writes anything. */

export interface DeployRequest extends ProjectRequest {
  readonly profiles: readonly string[];
  /** More data directories, as the Compose file writes them. */
  readonly data: readonly string[];
  /** Start with empty volumes, although a data directory has files. */
  readonly isEmptyAccepted: boolean;
  /** Ports to open in the security group of an AWS cluster. */
  readonly open: readonly number[];
  /** The operator is asked before anything is written. */
  readonly isPrompted?: boolean;
  /** Each as `HOST[/PATH]=SERVICE:PORT`, or `HOST=OTHER_HOST` for a redirect. */
  readonly routes?: readonly string[] | undefined;
  readonly buildMode?: BuildMode | undefined;
  /** Each as `HOST[/PATH]`. */
  readonly removedRoutes?: readonly string[] | undefined;
  readonly acmeEmail?: string | undefined;
  readonly registryAuth?: true | undefined;
  readonly edition?: number | undefined;
  /** The files and variables of `--secret`. */
  readonly secrets?: readonly string[] | undefined;
  /** Undo a release that this checkout does not have. */
  readonly isReplacing?: boolean;
  /** The command line after `deploy`, for advice that repeats it. */
  readonly typedArguments?: readonly string[] | undefined;
  /** Who runs the command. */
  readonly releasedBy?: string;
}

/** Fields of a stack's entry. Those that are absent stay as they are. */
export type EntryFields = Readonly<Partial<StackDeclaration>>;

/** The project is found and loaded, but not yet checked. */
export interface DeployDraft {
  readonly request: DeployRequest;
  readonly paths: Paths;
  readonly located: LocatedSpec;
  /** The specs of all other clusters. */
  readonly others: readonly LocatedSpec[];
  /** For a copied stack: see `keptPartsOf`. */
  readonly keptParts: readonly string[];
  /** The cluster's spec before this run: `located`, with the kept parts. */
  readonly current: ClusterSpec;
  /** Null if no controller has reported on the cluster. */
  readonly status: StatusFile | null;
  /** Whole sentences on why the cluster's controller rejects the fields that 0.9 added. Null if it accepts them. */
  readonly olderController: string | null;
  /** What the controller had when this run started. */
  readonly controller: ControllerFiles;
  readonly operator: Operator;
  /** Null if the stack is new, or the controller's version of it is unknown. */
  readonly running: PreviousStack | null;
  /** Null unless the controller keeps the stack's release. `located` may then be the controller's spec. */
  readonly release: ReleaseDraft | null;
  /** With `release`: which of the stack's files git does not have. */
  readonly releaseFiles?: GitPlan;
  readonly project: LocatedProject;
  /** Its paths are under `project.home`: see `sourcePathOf`. Incomplete if the files have errors, which the plan reports. */
  readonly loaded: Project;
  /** Translates `loaded` for an entry whose paths are relative to `project.home`. Nothing loads the project again. */
  readonly translate: TranslateProject;
  readonly builds: BuildPlan;
  readonly data: DataPlan;
  /** The fields of the stack's entry that this command sets. */
  readonly entry: EntryFields;
  /** From `checkDefaultEnv`, for the plan and the result. */
  readonly defaultEnvWarning?: string | undefined;
  /** What `inspectProject` has found, as lines for the plan. */
  readonly inspection?: {
    readonly warnings: readonly string[];
    readonly missingNetworks: readonly string[];
    readonly healthChecks: readonly string[];
  };
  /** The health checks of the images that `inspectProject` has read. */
  readonly imageTimings?: ReadonlyMap<string, CheckTiming>;
  decrypt(path: string): Promise<Buffer>;
}

/** All paths are absolute, and in the specs directory. */
export interface GitPlan {
  /** Every file that the stack reads. */
  readonly files: readonly CopiedFile[];
  /** What skep adds to `.gitignore`, with the reason. The stack does not read all of it. */
  readonly ignored: ReadonlyMap<string, string>;
  /** The files of the stack that a clone of the specs will lack. */
  readonly unversioned: readonly string[];
  /** Files that `git add` would be the first to put into any repository. */
  readonly untracked: readonly string[];
  readonly warnings: readonly string[];
}

export interface DeployPlan extends DeployDraft {
  /** The spec file afterwards. */
  readonly text: string;
  /** That spec, with the kept parts. */
  readonly spec: ClusterSpec;
  /** The stack's whole entry in `spec`, with the fields that only its release has. */
  readonly stack: StackDeclaration;
  readonly rendered: RenderedStack;
  /** For each service whose new tasks will wait for their first health check: the delay, and the edit. */
  readonly probeNotes: readonly string[];
  readonly services: readonly string[];
  /** The rendering of `running`. Null if there is none, or it cannot be rendered here. */
  readonly previous: RenderedStack | null;
  readonly warnings: readonly string[];
  readonly ports: readonly ExposedPort[];
  readonly git: GitPlan;
  /** Null if the project is in the specs directory already, or is released. */
  readonly copy: CopyPlan | null;
}
