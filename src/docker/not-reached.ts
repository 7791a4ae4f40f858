import type { Silence } from '../model/hosts/silence.ts';

/** A server's engine is unreachable. The message is user-facing. */
export class NotReached extends Error {
  readonly silence: Silence;
  constructor(message: string, silence: Silence) {
    super(message);
    this.silence = silence;
  }
}
