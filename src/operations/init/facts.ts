import { CliError } from '../../base/exit.ts';
import type { CandidateServer } from '../../install/managers/inspect-server.ts';
import { missingPrerequisites } from '../../install/managers/prerequisites.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { preferredHostKey } from '../../model/hosts/host-key.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { LOG_FLAGS } from '../../model/swarm/log-rotation.ts';
import type { EngineOffers } from '../../providers/provider.ts';
import { printable } from '../../report/printable.ts';
import { usesSops } from '../../spec-files/delivery/cluster-files.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';

/** What `skep init` knows before it changes anything. */
export interface InitFacts {
  readonly name: string;
  /** Null if the cluster has no spec yet. */
  readonly located: LocatedSpec | null;
  readonly ssh: SshSettings;
  /** The owner ID of this directory. */
  readonly owner: string;
  /** A manager of the swarm, or else the server that creates it. */
  readonly manager: CandidateServer;
  readonly others: readonly CandidateServer[];
  /** The value of `--docker-version`. */
  readonly requestedVersion: string | null;
  /** For each server that needs Docker and has apt, by its SSH destination. */
  readonly offers: ReadonlyMap<string, EngineOffers>;
  /** One line for each existing manager whose processor this skep has no release for. */
  readonly releaseProblems: readonly string[];
  /** Each address of the others that the manager reaches → the manager's address on that path, or empty if unknown. */
  readonly sources: ReadonlyMap<string, string>;
  /** The files of the installed controller. Null if there is none yet. */
  readonly files: Files | null;
  /** The same, with their layers. */
  readonly fileSet: FileSet | null;
  /** Null if no controller is running. */
  readonly controllerVersion: string | null;
  /** The only worker of a cluster that gets its third server. Null otherwise, or if it does not respond. */
  readonly worker: CandidateServer | null;
  /** Null without `--replace`. */
  readonly replacement: Replacement | null;
}

export interface Replacement {
  /** The name of the lost server. */
  readonly name: string;
  /** The SSH destination of the new server. */
  readonly destination: string;
  /** The other managers that do not respond. Each needs a run of its own. */
  readonly unreachable: readonly string[];
  /** Null if no controller leads. */
  readonly status: ClusterStatus | null;
  /** Null once the controller's spec has the new server in place of the lost one. */
  readonly pending: {
    readonly entry: HostEntry;
    /** The labels of the lost node. */
    readonly labels: Readonly<Record<string, string>>;
    /** The key that the operator has accepted, if the new server has the lost one's address. */
    readonly newKey: string | null;
    /** What responds at that address, if it is neither of the two servers. */
    readonly doubt: string | null;
  } | null;
  /** Null unless the lost server was the only one, so that the new one gets a new swarm. */
  readonly rebuild: Rebuild | null;
}

export interface Rebuild {
  /** The entry of the lost server. Null if the new one has the same entry, as after `skep trust`. */
  readonly lost: HostEntry | null;
  /** An earlier run from this directory has given the entry to the new server. */
  readonly isResumed: boolean;
  /** The last status of the lost swarm. Null if this directory has none. */
  readonly lastStatus: ClusterStatus | null;
  /** The controller cannot be installed without the age key, which only `skep install` accepts. */
  readonly usesSops: boolean;
  /** Signs that the cluster may still run elsewhere. */
  readonly warnings: readonly string[];
}

/** The entries of the spec, without the one that this run replaces. */
export const stayingEntries = ({
  located,
  replacement,
}: Pick<InitFacts, 'located' | 'replacement'>): readonly HostEntry[] =>
  (located?.document.spec?.spec.hosts?.machines ?? []).filter(
    ({ name }) => !replacement?.pending || name !== replacement.name,
  );

/** Why the server cannot run the cluster's controller. The leader checks the same before it installs one on a new manager. */
export const controllerObstaclesOf = (
  server: CandidateServer,
  { name, files, replacement }: InitFacts,
): readonly string[] =>
  missingPrerequisites(server, {
    cluster: name,
    usesSops: replacement?.rebuild?.usesSops || usesSops(files ?? {}),
    usesGit: gitSourceIn(files ?? {}) !== null,
    hasStacks: !server.needsEngine,
  });

/** A server with its address in the swarm. */
export interface PlacedServer extends CandidateServer {
  readonly address: string;
}

/** The fields of the server's entry in the spec. */
export const entryOf = ({ name, route, address, hostKey }: PlacedServer) => ({
  name,
  ssh: route.ssh,
  address,
  // A runner lacks this computer's known_hosts. The server has reported its keys over a connection which that verified.
  hostKey: hostKey ?? preferredHostKey(route.hostKeys),
});

/** skep writes daemon.json only where it installs Docker and finds none. */
export const getsDaemonConfig = ({ needsEngine, engine, hasDaemonConfig }: CandidateServer): boolean =>
  needsEngine && engine === null && !hasDaemonConfig;

export const getsLogRotation = (server: CandidateServer): boolean =>
  getsDaemonConfig(server) && !server.daemonFlags.some((flag) => LOG_FLAGS.includes(flag));

export const refusal = (problems: readonly string[]): CliError =>
  new CliError(
    ['Cannot set up the cluster:', ...problems.map((line) => printable(`  ${line}`)), 'Nothing was changed.'].join(
      '\n',
    ),
  );

export function assertNone(problems: readonly string[]): void {
  if (problems.length > 0) throw refusal([...new Set(problems)]);
}
