import { seededRandom } from '../../../../src/base/random.ts';

export const MANAGERS = ['m1', 'm2', 'm3'] as const;

/** `leader` is resolved when the fault occurs. */
type Target = (typeof MANAGERS)[number] | 'leader';

export type CopyFault =
  /**
   * - `power`: the server is off. `crash`, `exit`: skep is down. `suspend`: its process is frozen.
   * - `docker`: its engine is down. `partition`: it reaches no other server. `ssh`: the same, but raft still works.
   * - `lossy`: requests are delayed, and responses lost. `disk`: its writes fail.
   */
  | {
      readonly kind: 'power' | 'crash' | 'exit' | 'suspend' | 'docker' | 'partition' | 'ssh' | 'lossy' | 'disk';
      readonly ms: number;
    }
  | { readonly kind: 'push' }
  /** The operator gives up after `ms`. */
  | { readonly kind: 'request'; readonly ms: number };

export interface CopiesScenario {
  readonly seed: number;
  readonly events: readonly { readonly at: number; readonly on: Target; readonly what: CopyFault }[];
  readonly quietAt: number;
  /** Afterwards two managers are lost, the swarm is recovered on the third, and they return. Null for no recovery. */
  readonly recovery: { readonly survivor: number; readonly guard: 'keys' | 'record' } | null;
}

const OUTAGES = ['power', 'power', 'crash', 'exit', 'suspend', 'docker', 'partition', 'ssh', 'lossy', 'lossy'] as const;
const DURATIONS_MS = [3_000, 20_000, 60_000, 200_000] as const;
const FAULTS_MS = 300_000;

export function drawScenario(seed: number): CopiesScenario {
  const random = seededRandom(seed);
  const upTo = (limit: number): number => Math.floor(random.next() * limit);
  const pick = <T>(choices: readonly T[]): T => choices[upTo(choices.length)] as T;
  const event = (what: CopyFault, at = 10_000 + upTo(FAULTS_MS)) => ({
    at,
    on: pick([...MANAGERS, 'leader', 'leader'] as const),
    what,
  });
  const outages = Array.from({ length: 3 + upTo(7) }, () =>
    event({ kind: pick(OUTAGES), ms: 1_000 + upTo(pick(DURATIONS_MS)) }),
  );
  // Operators act around the faults, where the races are.
  const actions = outages.flatMap(({ at }) => [
    event({ kind: 'push' }, at - 3_000 + upTo(pick([3_000, 40_000]))),
    event({ kind: 'request', ms: upTo(pick([1_500, 120_000])) }, at - 3_000 + upTo(pick([4_000, 20_000]))),
  ]);
  // Chance alone rarely produces these sequences.
  const start = 20_000 + upTo(FAULTS_MS);
  const onLeader = (what: CopyFault, afterMs: number) => ({ at: start + afterMs, on: 'leader' as const, what });
  const missedPush = [
    { at: start, on: pick(MANAGERS), what: { kind: 'ssh', ms: 70_000 } as const },
    onLeader({ kind: 'push' }, 1_000),
    onLeader({ kind: 'exit', ms: 20_000 }, 20_000),
  ];
  const impatientRequests = [
    onLeader({ kind: 'lossy', ms: 30_000 }, 0),
    ...Array.from({ length: 8 }, () => onLeader({ kind: 'request', ms: upTo(4_000) }, upTo(20_000))),
  ];
  const fullDisk = [
    onLeader({ kind: 'disk', ms: 40_000 + upTo(120_000) }, 0),
    onLeader({ kind: 'push' }, upTo(40_000)),
  ];
  const allDisksFull = MANAGERS.map((on) => ({
    at: start + upTo(20_000),
    on,
    what: { kind: 'disk', ms: 150_000 } as const,
  }));
  const sequence = pick([missedPush, impatientRequests, fullDisk, allDisksFull, []]);
  const events = [...outages, ...actions, ...sequence].sort((a, b) => a.at - b.at);
  const quietAt = Math.max(...events.map(({ at, what }) => at + ('ms' in what ? what.ms : 0)));
  const recovery = upTo(4) === 0 ? { survivor: upTo(3), guard: pick(['keys', 'record'] as const) } : null;
  return { seed, events, quietAt, recovery };
}
