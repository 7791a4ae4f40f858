import type { Rule } from '../../model/rules.ts';
import type { Invariant, Trace, Violation } from '../trace.ts';
import { L5 } from './advice.ts';
import { L7, S38 } from './alerts.ts';
import { S32 } from './as-declared.ts';
import { S28, S33, S34, S40 } from './backups.ts';
import { S5, S7 } from './budgets.ts';
import { S13, S16, S24, S26, S27 } from './data.ts';
import { S22 } from './healthy-swarm.ts';
import { S18, S19, S20, S25 } from './hosts.ts';
import { S43 } from './last-copy.ts';
import { S37 } from './launches.ts';
import { L1, L2, L3 } from './liveness.ts';
import { S41, S42, S44 } from './moved-data.ts';
import { S29 } from './moves.ts';
import { L6, S30, S31 } from './networks.ts';
import { S6 } from './observations.ts';
import { S3 } from './one-swarm.ts';
import { S11, S12 } from './outputs.ts';
import { S8, S9 } from './ownership.ts';
import { S1, S2 } from './quorum.ts';
import { S35, S36 } from './releases.ts';
import { S15 } from './removals.ts';
import { S17 } from './services.ts';
import { L4, S21, S23 } from './stacks.ts';
import { S4 } from './tasks.ts';
import { S10 } from './terms.ts';
import { S14 } from './versions.ts';

/** The invariant for each rule in section 6 of safety.md. */
export const INVARIANTS = {
  S1,
  S2,
  S3,
  S4,
  S5,
  S6,
  S7,
  S8,
  S9,
  S10,
  S11,
  S12,
  S13,
  S14,
  S15,
  S16,
  S17,
  S18,
  S19,
  S20,
  S21,
  S22,
  S23,
  S24,
  S25,
  S26,
  S27,
  S28,
  S29,
  S30,
  S31,
  S32,
  S33,
  S34,
  S35,
  S36,
  S37,
  S40,
  S41,
  S42,
  S43,
  S44,
  S38,
  L1,
  L2,
  L3,
  L4,
  L5,
  L6,
  L7,
} as const satisfies Record<Rule, Invariant>;

/** Returns all invariant violations in a trace, ordered by time. */
export const checkInvariants = (trace: Trace): readonly Violation[] =>
  Object.values(INVARIANTS)
    .flatMap((invariant) => invariant(trace))
    .sort((a, b) => a.at - b.at);
