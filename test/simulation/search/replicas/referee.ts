import type { Violation } from '../../../../src/simulation/trace.ts';

/** An effect that was begun, and has neither ended nor been aborted. */
interface UnderWay {
  readonly by: string;
  readonly term: number;
  /** False: its sender is dead or suspended, so nothing can abort the effect. */
  readonly isInHand: () => boolean;
}

/** Watches the effects of lease holders, and reports when two work at once. */
export interface Referee {
  readonly broken: readonly Violation[];
  readonly effects: number;
  /** The term of the last effect that was begun. The next holder learns it from the record. */
  highestTerm(): number;
  /** Notes that `effect` begins. Returns a function to call when it has ended. */
  begins(effect: UnderWay): () => void;
  breaks(invariant: 'S10' | 'L1', why: string): void;
}

export function createReferee(now: () => number): Referee {
  const broken: Violation[] = [];
  const underWay = new Set<UnderWay>();
  let last: UnderWay | null = null;
  let effects = 0;
  const breaks = (invariant: string, why: string): void => void broken.push({ invariant, at: now(), why });
  const isNewer = (effect: UnderWay, than: UnderWay): boolean =>
    effect.term > than.term || (effect.term === than.term && effect.by === than.by);

  return {
    broken,
    get effects() {
      return effects;
    },
    highestTerm: () => last?.term ?? 0,
    begins(effect) {
      effects += 1;
      const told = `${effect.by} begins under term ${effect.term}`;
      if (last && !isNewer(effect, last)) breaks('S10', `${told} after ${last.by} under term ${last.term}`);
      for (const other of underWay) {
        if (!isNewer(effect, other) || other.by === effect.by || !other.isInHand()) continue;
        breaks('S10', `${told} while ${other.by} is still at work under term ${other.term}`);
      }
      if (!last || isNewer(effect, last)) last = effect;
      underWay.add(effect);
      return () => void underWay.delete(effect);
    },
    breaks,
  };
}
