import type { Clock } from '../base/clock.ts';
import type { Failpoint } from '../base/failpoint.ts';
import { ok } from '../base/result.ts';
import type { Engine } from '../docker/engine.ts';
import { tryEngineCall } from '../docker/problems.ts';
import type { ClusterName, MachineId } from '../model/ids.ts';
import type { EngineView } from '../model/observed.ts';
import type { Answer } from '../model/problem.ts';
import type { LocalDataItem } from '../model/swarm/local-data-item.ts';
import type { KnownSecurity } from '../model/swarm/swarm-security.ts';
import type { LiveSwarmOptions, SwarmInitOptions, SwarmView } from '../model/swarm/swarm-view.ts';
import type { SwarmOperation } from '../providers/aws/table/act.ts';
import { readEngineView } from '../providers/swarm/engine-view.ts';
import { readLocalThings } from '../providers/swarm/local-things.ts';
import { type Invitation, joinAsWorker, readInvitation } from '../providers/swarm/membership.ts';
import { createSwarm, observeViaManager } from '../providers/swarm/swarm.ts';
import { execute, versionOf } from './execute.ts';

/** This node's engine, and the swarm as seen through it. Methods reject only when `signal` aborts. */
export interface OwnNode {
  /** The engine's own state. */
  engine(signal: AbortSignal): Answer<EngineView>;
  /** The data that only this node has. */
  things(signal: AbortSignal): Answer<readonly LocalDataItem[]>;
  /** The swarm as this manager sees it. */
  look(signal: AbortSignal): Answer<SwarmView>;
  /** The join token and manager addresses for workers. */
  invitation(signal: AbortSignal): Answer<Invitation>;
  /** Initializes a swarm. Fails with `refused` if the node is already in one. */
  found(options: SwarmInitOptions & LiveSwarmOptions, signal: AbortSignal): Answer;
  /** Joins as a paused worker, accepted or pending. Also succeeds if the node is already in a swarm. */
  join(invitation: Invitation, signal: AbortSignal): Answer;
  /** Leaves the swarm. Also succeeds if the node is not in one. */
  leave(signal: AbortSignal): Answer;
  /** Forces a new cluster with this node as the only manager. */
  forceNew(security: KnownSecurity, signal: AbortSignal): Answer;
  /** Changes the swarm at the version that the plan was based on. Returns the new version, or null if it is unknown. */
  act(act: SwarmOperation, signal: AbortSignal): Answer<number | null>;
}

/** How long a report waits for the engine, which responds slowly just after starting or without a leader. */
const ENGINE_TIMEOUT_MS = 8_000;

export interface OwnNodeOptions {
  readonly cluster: ClusterName;
  readonly machine: MachineId;
  /** Private address, fixed for the machine's life. */
  readonly address: string;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

export function createOwnNode({ cluster, machine, address, engine, clock, failpoint }: OwnNodeOptions): OwnNode {
  const swarm = createSwarm({ engineOf: () => engine, addressOf: async () => address, clock, failpoint });
  const ref = { cluster };
  return {
    engine: (signal) => tryEngineCall(machine, signal, () => readEngineView(engine, [], ENGINE_TIMEOUT_MS, signal)),
    things: (signal) => tryEngineCall(machine, signal, () => readLocalThings(engine, ENGINE_TIMEOUT_MS, signal)),
    look: (signal) => observeViaManager(clock, engine, machine, signal),
    invitation: (signal) => tryEngineCall(machine, signal, () => readInvitation(engine, signal)),
    found: (options, signal) => swarm.init(ref, machine, options, signal),
    join: (invitation, signal) =>
      tryEngineCall(machine, signal, () => joinAsWorker(engine, address, invitation, failpoint, signal)),
    leave: (signal) => swarm.leave(ref, machine, signal),
    forceNew: (security, signal) => swarm.forceNew(ref, machine, security, signal),
    async act(act, signal) {
      const done = await execute(swarm, ref, machine, act, signal);
      if (!done.ok) return done;
      const after = await observeViaManager(clock, engine, machine, signal);
      return ok(after.ok ? versionOf(after.value, act) : null);
    },
  };
}
