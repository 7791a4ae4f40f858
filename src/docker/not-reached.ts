import type { UnreachableCause } from '../model/hosts/unreachable-cause.ts';

/** A server's engine is unreachable. The message is user-facing. */
export class NotReached extends Error {
  readonly silence: UnreachableCause;
  constructor(message: string, silence: UnreachableCause) {
    super(message);
    this.silence = silence;
  }
}
