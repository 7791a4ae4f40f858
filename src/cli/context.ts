import type { Random } from '../base/random.ts';
import type { ResolveHost } from '../base/resolve-host.ts';
import type { ServesHost } from '../base/serves-host.ts';
import type { DiskAccess } from '../controller/store/disk.ts';
import type { OpenRegionOptions, RegionClient } from '../local-aws/client/region.ts';
import type { ProviderKind } from '../model/ids.ts';
import type { Paths } from '../model/paths.ts';
import type { PluginTest, PluginTestRequest } from '../model/plugin-test.ts';
import type { RunOptions } from '../model/run-options.ts';
import type { InstanceRole } from '../model/self-test.ts';
import type { SimulatedCluster, SimulationRequest } from '../model/status/simulation-report.ts';
import type { DoctorDeps } from '../operations/doctor/deps.ts';
import type { AwsAccount } from '../providers/aws-account.ts';
import type { NodeConnector } from '../providers/provider.ts';
import type { ClusterDocument } from '../providers/refs.ts';
import type { Servers } from '../providers/servers.ts';
import type { Output } from '../report/output.ts';

/** The external dependencies of commands, provided by the composition root. */
export interface CliContext extends DoctorDeps {
  readonly stdout: Output;
  readonly stderr: Pick<Output, 'write' | 'isTTY' | 'columns' | 'lend' | 'showProgress'>;
  /** Whether stdin is a terminal. */
  readonly isStdinTTY: boolean;
  readonly random: Random;
  readonly pid: number;
  /**
   * Prompts on stderr and returns the line that the operator types. Empty if the prompt was interrupted; null if stdin
   * is not a terminal.
   */
  ask(question: string, options?: { readonly isHidden: boolean }): Promise<string | null>;
  /** Loads faster than the provider. Null or undefined if there is no such shortcut. The caller closes it. */
  connector?(kind: ProviderKind, owner: string, paths: Paths): Promise<NodeConnector | null>;
  /** Shell access to the servers in a spec's `hosts` block. The caller closes it. */
  servers(document: ClusterDocument): Promise<Servers>;
  /** If omitted, no name is looked up. */
  readonly resolveHost?: ResolveHost;
  readonly servesHost: ServesHost;
  /** Closes the command's SSH connections, so that its next step logs in again, as a new group membership requires. */
  logOut?(): Promise<void>;
  /** Set by some commands if their status directory follows a remote controller. */
  readonly mirror?: StatusMirror | undefined;
  /**
   * Runs until `signal` aborts or, with `once`, until all clusters have converged. Returns the exit code. Before any
   * cluster is reconciled, `onWebUi` receives the web UI's link with a token, or null if there is no web UI.
   */
  runController(options: RunOptions, signal: AbortSignal, onWebUi?: (link: string | null) => void): Promise<number>;
  /** @param region null selects the default of the AWS configuration. The caller closes the account. */
  awsAccount(region: string | null): Promise<AwsAccount>;
  /** Runs one node's agent until `signal` aborts. Returns the exit code. */
  runAgent(options: AgentRunOptions, signal: AbortSignal): Promise<number>;
  /** Opens this owner's state in a DynamoDB table. The region defaults to the SDK's. The caller closes it. */
  sharedState(table: string, owner: string, region?: string): Promise<TableStateAccess>;
  /** Prepares the conformance test of a cloud provider plugin. Null if the plugin does not exist. */
  pluginTest(request: PluginTestRequest): Promise<PluginTest | null>;
  /**
   * Connects to the emulated region if another command already serves it, and opens it otherwise. The caller closes it.
   */
  openRegion(options: OpenRegionOptions): Promise<RegionClient>;
  /** Simulates one cluster under fault schedules, in virtual time. Rejects when `signal` aborts. */
  simulate(
    request: SimulationRequest,
    onProgress: (completed: number) => void,
    signal: AbortSignal,
  ): Promise<Omit<SimulatedCluster, 'places'>>;
}

/** The state in a DynamoDB table, as commands access it. */
export interface TableStateAccess {
  /** Holds the intents, under `/`. */
  readonly disk: DiskAccess;
  /** The text of the leader's status files, by name. */
  statuses(): Promise<ReadonlyMap<string, string>>;
  /** How far this computer's clock is ahead of the table's, in ms, as of the last response. */
  clockLeadMs?(): number;
  /** The latest events, oldest first. */
  latest(query: {
    readonly cluster: string | null;
    readonly levels: readonly string[];
    readonly before?: number;
    readonly codes?: readonly string[];
    readonly limit: number;
  }): Promise<
    readonly { readonly at: number; readonly cluster: string | null; readonly code: string; readonly text: string }[]
  >;
  close(): Promise<void>;
}

export interface AgentRunOptions {
  readonly cluster: string;
  readonly table: string;
  /** Prints the results of this instance's share of the self-test instead. */
  readonly selfTest?: InstanceRole;
  /** For the self-test: the controller's bucket. */
  readonly bucket?: string;
}

export interface StatusMirror {
  /** The manager that responded as the leader in the latest fetch, if one did. */
  leaderOf(cluster: string): string | undefined;
  /** Fetches the statuses now, in place of the next periodic fetch. Never rejects. */
  refresh(): Promise<void>;
}
