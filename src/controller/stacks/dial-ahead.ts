import type { Duplex } from 'node:stream';
import { ok } from '../../base/result.ts';
import type { AsyncResult } from '../../model/problem.ts';

type Dial = (signal: AbortSignal) => AsyncResult<Duplex>;

export interface EarlyDials {
  /** Returns the result of an early dial. Dials again if none is left, or its connection has closed. */
  readonly dial: Dial;
  /** Cancels the dials in progress, and closes the connections that nobody took. */
  close(): void;
}

/**
 * Starts to open `count` connections at once. A connection takes 0.1 s to a local node and seconds on AWS, and a step
 * would otherwise wait for each in turn.
 */
export function dialAhead(dial: Dial, count: number, signal: AbortSignal): EarlyDials {
  const closed = new AbortController();
  const early = Array.from({ length: count }, () =>
    dial(AbortSignal.any([signal, closed.signal])).then(
      // An error destroys the stream, which `dial` then skips.
      (connection) => (connection.ok ? ok(connection.value.on('error', () => {})) : connection),
      () => null,
    ),
  );
  return {
    async dial(dialSignal) {
      const connection = await early.shift();
      // Dialing an unreachable node again would double the wait for its timeout.
      if (connection && (!connection.ok || (connection.value.readable && !dialSignal.aborted))) return connection;
      connection?.value.destroy();
      return dial(dialSignal);
    },
    close() {
      closed.abort();
      for (const pending of early.splice(0))
        void pending.then((connection) => connection?.ok && connection.value.destroy());
    },
  };
}
