import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import type { Failpoint } from '../base/failpoint.ts';
import type { Random } from '../base/random.ts';
import type { ClusterName, MachineId } from '../model/ids.ts';
import type { EngineView } from '../model/observed.ts';
import type { Report } from '../providers/aws/table/report.ts';
import type { Table } from '../providers/aws/table/table.ts';
import type { LocalNode } from './own-node.ts';

/** All in ms. Every reconciliation starts with an observation, which takes one polling interval of every agent. */
export interface AgentTimes {
  /** Inbox polling interval while the inbox is changing. */
  readonly activePollMs: number;
  /**
   * Polling interval after `awakeMs` without a change. Less than `graceMs`, so that the leader's agent still acts
   * first.
   */
  readonly idlePollMs: number;
  readonly idleAfterMs: number;
  /** Maximum backoff while the table is unreachable. */
  readonly maxBackoffMs: number;
  /** How long other managers' agents leave an observation or an order to the leader's agent. */
  readonly graceMs: number;
  /** How often the leader's agent observes the swarm without a request. */
  readonly watchMs: number;
}

export const AGENT_TIMES: AgentTimes = {
  activePollMs: 1_000,
  idlePollMs: 3_000,
  idleAfterMs: 10_000,
  maxBackoffMs: 30_000,
  graceMs: 4_000,
  watchMs: 5_000,
};

export interface AgentOptions {
  readonly cluster: ClusterName;
  /** The instance ID. */
  readonly machine: MachineId;
  readonly arn: string;
  readonly address: string;
  /** Undefined if the instance has no public address, or it is not known yet. */
  publicAddress?(): string | undefined;
  /** The machine hash from the instance's tag. Undefined or null if there is no such tag. */
  readonly hash?: string | null;
  readonly table: Table;
  readonly node: LocalNode;
  /** The node's known termination notice, if any. */
  readonly leaving: () => Report['leaving'];
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
  readonly sink: EventSink;
  readonly times: AgentTimes;
}

/** The agent's in-memory state. Losing it only causes a repeated observation or request. */
export interface AgentState {
  /** As last reported. */
  engine: EngineView | null;
  /** The id of the last request, or the nonce of the last appointment as founder, with its result. */
  request: Report['request'];
  /** The number of join attempts. */
  joins: number;
  /** The highest term seen in any item written by the controller. */
  term: number;
  /** When each item was first seen, in ms on the monotonic clock. */
  readonly seen: Map<string, number>;
}

export const newAgentState = (): AgentState => ({ engine: null, request: null, joins: 0, term: 0, seen: new Map() });

/** The time in ms since the item was first seen. Only the latest item of each kind is tracked. */
export function msSinceFirstSeen({ seen }: AgentState, kind: string, id: string, clock: Clock): number {
  const name = `${kind} ${id}`;
  for (const other of seen.keys()) if (other.startsWith(`${kind} `) && other !== name) seen.delete(other);
  const first = seen.get(name) ?? clock.monotonic();
  seen.set(name, first);
  return clock.monotonic() - first;
}
