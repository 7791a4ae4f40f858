import type { NodeId } from '../ids.ts';
import type { NetworkFault, NetworkFindings, SwarmNetworks } from '../network.ts';
import type { LocalThing } from '../swarm/local-thing.ts';
import type { SwarmView } from '../swarm/swarm-view.ts';
import type { Sign } from './signs.ts';
import type { SkippedCheck } from './skipped-check.ts';
import type { Survey } from './survey.ts';

/** A swarm as `skep doctor` sees it, whoever keeps it. */
export interface CheckUp {
  /** With `displaced` services, if skep manages the swarm. */
  readonly swarm: SwarmView;
  /** The manager through which skep looked. */
  readonly self: NodeId;
  readonly keptBy: Survey['keptBy'];
  readonly networks: SwarmNetworks;
  /** Those that two looks showed. */
  readonly faults: readonly NetworkFault[];
  /** There is one entry for each member that the swarm calls ready. */
  readonly servers: readonly CheckedServer[];
  /** What is on the disk of each node. Null or left out: not known. */
  readonly things?: ReadonlyMap<NodeId, readonly LocalThing[] | null>;
}

export interface CheckedServer {
  readonly node: NodeId;
  /** What an operator types after `ssh` to get there. */
  readonly ssh: string;
  /** Why nothing is known of it. Null: it answered. */
  readonly trouble: string | null;
  /** Null: it was not asked for them. */
  readonly signs: readonly Sign[] | null;
  /** The host checks that could not run. Left out: none. */
  readonly skippedChecks?: readonly SkippedCheck[];
  /** Null: it did not answer. */
  readonly network: NetworkFindings | null;
}
