import type { SkippedCheck } from '../hosts/skipped-check.ts';
import type { MachineId, NodeId } from '../ids.ts';
import type { NetworkFault } from '../network.ts';
import type { LowNetwork } from './low-networks.ts';

/** What several looks at a swarm's networks showed. It goes into status files, so nothing in it changes with each look. */
export interface NetworkView {
  /**
   * The machines that were asked since their engines last began, whatever they answered: a question without an answer
   * is no fault.
   */
  readonly asked: readonly MachineId[];
  readonly faults: readonly SeenFault[];
  /** Networks that have few free addresses. Left out: there are none. */
  readonly low?: readonly LowNetwork[];
  /** By machine: the checks that cannot run there. Left out: there are none. */
  readonly skipped?: Readonly<Record<string, readonly SkippedCheck[]>>;
}

/** A fault, over several looks. */
export interface SeenFault extends NetworkFault {
  /** When a look first showed it, in ms since the epoch. */
  readonly since: number;
  /** How many looks have shown it. It reaches `ENOUGH_LOOKS` with one that is `ENOUGH_MS` after the first, and stays there. */
  readonly looks: number;
  /** True: the last look learnt nothing of it. It may be over. */
  readonly isUnheard?: true;
}

/**
 * A single look means little: names lag behind tasks, and a busy server loses packets. Measured: of 50 looks during
 * updates, drains and changes of scale 7 showed something, and nothing lasted 12 s.
 */
const ENOUGH_LOOKS = 3;
const ENOUGH_MS = 30_000;

/** Whether the fault counts. */
export const isLasting = ({ since, looks }: SeenFault, now: number): boolean =>
  looks >= ENOUGH_LOOKS && now - since >= ENOUGH_MS;

/**
 * The faults after a look.
 * @param heard the servers that answered. What none of its servers says anything of stays as it was
 */
export function afterLook(
  before: readonly SeenFault[],
  found: readonly NetworkFault[],
  heard: ReadonlySet<NodeId>,
  now: number,
): readonly SeenFault[] {
  const seen = found.map((fault): SeenFault => {
    const { since = now, looks = 0 } = before.find(({ key }) => key === fault.key) ?? {};
    // Time alone proves nothing: the fault may have ended since the last look.
    const most = now - since >= ENOUGH_MS ? ENOUGH_LOOKS : ENOUGH_LOOKS - 1;
    return { ...fault, since, looks: Math.min(looks + 1, most) };
  });
  const isKept = ({ key, servers }: SeenFault): boolean =>
    !servers.some((server) => heard.has(server)) && !found.some((fault) => fault.key === key);
  return [...seen, ...before.filter(isKept).map((fault): SeenFault => ({ ...fault, isUnheard: true }))];
}

/**
 * Each server is asked once a minute. A look begins with a pass, and routine ones are 53 to 66 s apart: it must be due by then, or
 * waits for the one after. Our choice.
 */
const EVERY_MS = 45_000;
/** The same while a fault is young, or while a server was not asked yet. Our choice. */
export const SOON_MS = 10_000;
/** Looks take a hundredth of a core at most. */
const CPU_SHARE = 100;

/**
 * How long to wait after a look.
 * @param cpuMs how much of its CPU the look took from a server
 * @param isPartial a server was not asked yet
 */
export function pauseAfter(faults: readonly SeenFault[], cpuMs: number, now: number, isPartial = false): number {
  const isYoung = isPartial || faults.some((fault) => !isLasting(fault, now));
  return Math.max(isYoung ? SOON_MS : EVERY_MS, cpuMs * CPU_SHARE);
}
