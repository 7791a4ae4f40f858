import { setMaxListeners } from 'node:events';

/** Aborting cancels only this wait. The promise keeps running for other callers. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  promise.catch(() => {}); // this caller may be its only one
  signal.throwIfAborted();
  setMaxListeners(0, signal); // one signal can cover requests to a hundred hosts
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
