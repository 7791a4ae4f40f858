import type { Command, OptionValues } from 'commander';

/** What a command declares about itself, so that no other module needs a list of command names. */
export interface Registration {
  /**
   * Where the command runs if its cluster's controller is installed on the managers. If the controller has its own
   * instance, every command runs on this computer, and uses the controller's table.
   * - `onLeader`: on the leader, over SSH. The first argument is the cluster.
   * - `onStatusCopy`: on this computer, whose files, terminal or ports it needs, with a copy of the leader's status files.
   * - `here`: on this computer. It finds the managers itself, or does not need them.
   */
  readonly runs: 'onLeader' | 'onStatusCopy' | 'here';
  /** It writes to the specs directory, which on a manager is a snapshot that the next push or failover replaces. */
  readonly editsFiles?: true;
  /** It does not send its edits to an installed controller, so the user is reminded to. */
  readonly needsPush?: true;
  /** Why an old copy of the status is not enough: the command reports the status, or waits for it to change. */
  readonly needsCurrentStatus?: 'toReport' | 'toWait';
  /** It calls the nodes' Docker right after it has read the status, so those connections are prepared meanwhile. */
  readonly usesEngines?: true;
  /** Without a cluster's name, it covers all clusters. */
  readonly coversAllClusters?: true;
  /** It creates or deletes a cluster together with the controller's instance, and reads that controller's status itself. */
  readonly lifecycle?: 'creates' | 'deletes';
  /** It works before any spec exists, so its errors do not suggest setting up a cluster. */
  readonly needsNoSpec?: true;
  /** For a command that runs another program: how many arguments precede that program's, including the cluster. */
  readonly ownArguments?: number;
  /**
   * Lets the user omit the only cluster. Returns false for arguments that can only be the long form, so that a mistyped
   * cluster is reported as a cluster, and for a command line that deletes or replaces data or machines.
   * @param dashesAt how many of the arguments precede `--`
   * @param options the names of the long options, without their dashes
   */
  readonly mayOmitCluster?: (args: readonly string[], dashesAt: number | null, options: readonly string[]) => boolean;
  /** The command accepts a service's Compose name, and its action gets the swarm's name. */
  readonly service?: {
    /** The long option that names the service, without its dashes. By default, the argument after the cluster does. */
    readonly option?: string;
    /** What happens if several stacks of the project have the service. Only a command that changes nothing may choose. */
    readonly ifAmbiguous: 'refuse' | 'useProjectName';
    /** In a project's directory, another project's service needs its full name. */
    readonly staysInProject?: true;
    /** The command also takes a removed service that has backups, whose name therefore has priority. */
    readonly acceptsRemoved?: true;
  };
}

/** The description of the argument `[name]` of a command with `mayOmitCluster`. */
export const OPTIONAL_CLUSTER = 'the cluster (default: the only one that the specs declare)';

/** A function if an option changes where the command runs. */
type Declared = Registration | ((flags: OptionValues) => Registration);

/** Adds a top-level command to the program. */
export type Register = (name: string, registration: Declared) => Command;

const registrations = new WeakMap<Command, Declared>();

export const registerIn =
  (program: Command): Register =>
  (name, registration) => {
    const command = program.command(name);
    registrations.set(command, registration);
    return command;
  };

/** A subcommand always runs on this computer. */
export function registrationOf(command: Command): Registration {
  const declared = registrations.get(command) ?? { runs: 'here' };
  return typeof declared === 'function' ? declared(command.opts()) : declared;
}
